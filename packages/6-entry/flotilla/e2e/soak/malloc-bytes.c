// An addon for Node and Deno whose function returns the bytes that the process has allocated with malloc and not freed.
// Neither runtime reports that figure, which includes all of SQLite's memory. It needs glibc 2.33 or newer.
#include <malloc.h>
#include <stddef.h>

// These declarations of Node-API spare the test the headers of Node.
typedef void *handle;
int napi_create_double(handle env, double value, handle *result);
int napi_create_function(handle env, const char *name, size_t length, handle (*call)(handle, handle), void *data,
                         handle *result);
int napi_set_named_property(handle env, handle object, const char *name, handle value);

static handle malloc_bytes(handle env, handle arguments) {
  struct mallinfo2 info = mallinfo2();
  handle result;
  napi_create_double(env, (double)(info.uordblks + info.hblkhd), &result);
  return result;
}

handle napi_register_module_v1(handle env, handle exports) {
  handle function;
  napi_create_function(env, "", 0, malloc_bytes, NULL, &function);
  napi_set_named_property(env, exports, "mallocBytes", function);
  return exports;
}
