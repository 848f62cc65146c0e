// The model: any service with OpenAI's API for chat completions, or else the mock.
import process from 'node:process';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import type { LanguageModel } from 'ai';
import { mockFetch } from './mock-model.ts';

const { MODEL_URL: baseURL = '', MODEL_NAME: name = '', MODEL_KEY: apiKey = '' } = process.env;
if (baseURL !== '' && (!/^https?:\/\//.test(baseURL) || name === ''))
  throw new Error('Set MODEL_URL to an address such as http://127.0.0.1:11434/v1, and MODEL_NAME to a model there.');

/** Pages show it. */
export const modelName: string = baseURL === '' ? 'Mock model' : name;

export const model: LanguageModel =
  baseURL === ''
    ? createOpenAICompatible({ name: 'mock', baseURL: 'http://mock.invalid', fetch: mockFetch })('mock')
    : createOpenAICompatible({ name: 'service', baseURL, apiKey })(name);
