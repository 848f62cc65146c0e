// A file that the module of the tenants imports.
export const unit = 'euros';
