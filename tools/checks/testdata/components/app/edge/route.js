import worker from '../../worker.js';

export const runtime = 'edge';
export const POST = (request) => worker.fetch(request, { FLOTILLA_URL: process.env.ADDRESS, FLOTILLA_TOKEN: process.env.TOKEN });
