/** Backups in a bucket of S3, or of another store with its API. */
import { createHash } from 'node:crypto';
import { delay } from '@r-db/client/retry-delay.ts';
import { isUnknownIssuer } from '@r-db/client/tls-settings.ts';
import { AwsClient } from 'aws4fetch';
import { avoidHttp2 } from './avoid-http2.ts';
import { type BackupStore, MissingObjectError } from './backup-store.ts';
import { BackupError } from './errors.ts';
import {
  discardMs,
  s3AttemptsMax,
  s3ListBytesMax,
  s3ListObjectsMax,
  s3MessageCharactersMax,
  s3PartBytes,
  s3TimeoutMs,
} from './limits.ts';
import { readUpTo } from './read-up-to.ts';

export interface S3Options {
  readonly bucket: string;
  /** The folder of the backups in the bucket; empty for none. */
  readonly prefix: string;
  /** URL of the store. Undefined: AWS. */
  readonly endpoint?: string | undefined;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The key in the bucket; empty for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
  /** The bytes of the object, such as `bytes=0-99`. */
  readonly range?: string;
  /** The XML element of a complete answer. S3 can send the status 200 before it fails. */
  readonly result?: string;
  /** Ends the request, which then rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

interface Upload {
  readonly uploadId: string;
  /** The ETag of each part. */
  readonly parts: readonly string[];
  readonly signal: AbortSignal | undefined;
}

interface S3Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly content: Buffer;
}

/** A URL resolves the segments `.` and `..`, so a request for such a key would reach another object. */
const dotSegment = /(?:^|\/)\.\.?(?:\/|$)/;

export class S3Store implements BackupStore {
  readonly name: string;
  readonly #options: S3Options;
  readonly #client: AwsClient;
  readonly #url: string;

  constructor(options: S3Options) {
    const { bucket, prefix, endpoint, region } = options;
    this.#options = options;
    this.name = `s3://${[bucket, prefix].filter(Boolean).join('/')}`;
    // The repetition below also covers broken connections.
    const { accessKeyId, secretAccessKey, sessionToken } = options;
    this.#client = new AwsClient({
      ...{ accessKeyId, secretAccessKey, region, service: 's3', retries: 0 },
      ...(sessionToken ? { sessionToken } : {}),
    });
    this.#url = `${(endpoint ?? `https://s3.${region}.amazonaws.com`).replace(/\/+$/, '')}/${bucket}`;
  }

  /** Short objects need one request. Others are sent in parts, and appear when all parts are there. */
  async write(
    name: string,
    content: AsyncIterable<Uint8Array>,
    signal?: AbortSignal,
  ): Promise<void> {
    const key = this.#keyOf(name);
    let uploadId: string | undefined;
    const parts: string[] = [];
    let bytes = 0;
    try {
      for await (const { part, isLast } of joinParts(content)) {
        if (isLast && uploadId === undefined) {
          await this.#send({ method: 'PUT', key, body: part, signal });
          return;
        }
        uploadId ??= await this.#beginUpload(key, signal);
        const query = { partNumber: String(parts.length + 1), uploadId };
        const { headers } = await this.#send({ method: 'PUT', key, query, body: part, signal });
        parts.push(headers.get('etag') ?? '');
        bytes += part.length;
      }
      const upload = { uploadId: uploadId ?? '', parts, signal };
      await this.#completeUpload(key, upload).catch(async (error: unknown) => {
        // If only the answer was lost, the store no longer knows the upload, but has its object.
        const first = await this.#send({ method: 'GET', key, range: 'bytes=0-0', signal }).catch(
          () => undefined,
        );
        if (first === undefined || objectBytesIn(first.headers) !== bytes) throw error;
      });
    } catch (error) {
      // The store would keep the parts, and they cost money.
      if (uploadId !== undefined) {
        const deadline = signal?.aborted ? AbortSignal.timeout(discardMs) : undefined;
        const request = { method: 'DELETE', key, query: { uploadId }, signal: deadline } as const;
        await this.#send(request).catch(() => undefined);
      }
      throw error;
    }
  }

  /** Reads parts, because a long transfer can break, and then only its part is repeated. */
  async *read(name: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    const key = this.#keyOf(name);
    let bytes = 1;
    for (let start = 0; start < bytes; start += s3PartBytes) {
      const range = `bytes=${start}-${start + s3PartBytes - 1}`;
      const { headers, content } = await this.#send({ method: 'GET', key, range, signal });
      yield content;
      bytes = objectBytesIn(headers);
    }
  }

  async list(): Promise<readonly string[]> {
    const prefix = this.#keyOf('');
    const names: string[] = [];
    let token: string | undefined;
    let bytes = 0;
    do {
      const query = {
        'list-type': '2',
        prefix,
        ...(token === undefined ? {} : { 'continuation-token': token }),
      };
      const result = 'ListBucketResult';
      const text = String((await this.#send({ method: 'GET', key: '', query, result })).content);
      for (const key of textsOf(text, 'Key')) {
        if (key.startsWith(prefix) && !dotSegment.test(key)) names.push(key.slice(prefix.length));
      }
      bytes += text.length;
      if (names.length > s3ListObjectsMax || bytes > s3ListBytesMax) {
        throw new BackupError(
          `${this.name} has too many objects to list them: delete some, or use another folder`,
        );
      }
      const [next] = textsOf(text, 'NextContinuationToken');
      if (next && next === token) throw new BackupError(`${this.name} repeats a page of its list`);
      token = next;
    } while (token);
    return names.sort();
  }

  async remove(name: string): Promise<void> {
    await this.#send({ method: 'DELETE', key: this.#keyOf(name) }).catch((error: unknown) => {
      // Unlike AWS, Google Cloud Storage reports a missing object.
      if (!(error instanceof MissingObjectError)) throw error;
    });
  }

  #keyOf(name: string): string {
    const { prefix } = this.#options;
    return prefix === '' ? name : `${prefix}/${name}`;
  }

  async #beginUpload(key: string, signal: AbortSignal | undefined): Promise<string> {
    const answer = await this.#send({ method: 'POST', key, query: { uploads: '' }, signal });
    const [uploadId] = textsOf(String(answer.content), 'UploadId');
    if (uploadId === undefined) throw new BackupError(`${this.name} gives no ID for an upload`);
    return uploadId;
  }

  async #completeUpload(key: string, { uploadId, parts, signal }: Upload): Promise<void> {
    const list = parts.map((etag, index) => {
      return `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`;
    });
    const body = `<CompleteMultipartUpload>${list.join('')}</CompleteMultipartUpload>`;
    const result = 'CompleteMultipartUploadResult';
    await this.#send({ method: 'POST', key, query: { uploadId }, body, result, signal });
  }

  /**
   * Sends a request, and repeats it while the store has no answer or an error of its own.
   * It follows no redirect, because another host would get the data and the session token.
   */
  async #send(request: S3Request): Promise<S3Answer> {
    const { method, key, query = {}, body, range, result, signal: interrupt } = request;
    const path = key === '' ? '' : `/${key.split('/').map(encodeURIComponent).join('/')}`;
    const parameters = new URLSearchParams(query).toString();
    const url = `${this.#url}${path}${parameters === '' ? '' : `?${parameters}`}`;
    const hash = createHash('sha256')
      .update(body ?? '')
      .digest('hex');
    const headers = { 'x-amz-content-sha256': hash, ...(range === undefined ? {} : { range }) };
    const content = body === undefined ? {} : { body: body as NonNullable<RequestInit['body']> };
    for (let attempt = 1; ; attempt++) {
      const timeout = AbortSignal.timeout(s3TimeoutMs);
      const signal = interrupt === undefined ? timeout : AbortSignal.any([timeout, interrupt]);
      const answer = await this.#client
        .fetch(url, { method, headers, signal, redirect: 'manual', ...content, ...avoidHttp2() })
        .then((response) => readAnswer(response, { method, result }))
        .catch((error: Error) => error);
      interrupt?.throwIfAborted();
      if (answer === undefined) {
        throw new BackupError(
          `${this.name} sends more than ${s3PartBytes / 2 ** 20} MiB in one answer: use a store that supports ranges`,
        );
      }
      const hasAnswer = !(answer instanceof Error);
      if (hasAnswer && answer.status < 300) return answer;
      if (!hasAnswer && isUnknownIssuer(answer.cause)) {
        throw new BackupError(
          `the certificate of ${this.name} has an unknown issuer: name its file in NODE_EXTRA_CA_CERTS, or set spec.jobs.ca on Kubernetes`,
        );
      }
      if (attempt === s3AttemptsMax || !isTemporary(answer)) {
        if (hasAnswer) throw this.#refused(answer);
        const { message, cause } = answer;
        const why = cause instanceof Error ? cause.message : message;
        throw new BackupError(`${this.name} doesn't answer: ${quoteMessage(why)}`);
      }
      await delay(100 * 2 ** attempt, interrupt ?? new AbortController().signal);
      interrupt?.throwIfAborted();
    }
  }

  #refused({ status, headers, content }: S3Answer): Error {
    // The query of a location can contain a signature.
    const location = headers.get('location')?.replace(/\?.*/, '');
    if (status < 400 && location !== undefined) {
      return new BackupError(
        `${this.name} redirects the request to ${quoteMessage(location)}: if you trust that server, name it in AWS_ENDPOINT_URL, or in s3.endpoint on Kubernetes`,
      );
    }
    const text = String(content);
    const [code = `status ${status}`] = textsOf(text, 'Code');
    if (code === 'NoSuchKey') return new MissingObjectError(`an object is missing in ${this.name}`);
    const [message = ''] = textsOf(text, 'Message');
    return new BackupError(
      `${this.name} refuses the request: ${quoteMessage(`${code} ${message}`)}`,
    );
  }
}

/** Makes a text of the store safe for a terminal, and for the one line that the operator reports. */
const quoteMessage = (text: string): string =>
  text
    .slice(0, s3MessageCharactersMax)
    .replace(/\p{Cc}/gu, ' ')
    .trim();

/**
 * Returns undefined if the answer is longer than a part. Throws if the transfer breaks, or if a successful
 * answer contains an error or lacks the end of its `result`.
 */
async function readAnswer(
  response: Response,
  { method, result }: { readonly method: string; readonly result: string | undefined },
): Promise<S3Answer | undefined> {
  const { ok, status, headers, body } = response;
  const content = await readUpTo(body ?? [], s3PartBytes);
  if (content === undefined) return undefined;
  const isIncomplete = result !== undefined && !content.includes(`</${result}>`);
  if (ok && (isIncomplete || (method === 'PUT' && content.includes('<Error>')))) {
    const [code = `the ${result ?? 'answer'} is incomplete`] = textsOf(String(content), 'Code');
    throw new Error(code);
  }
  return { status, headers, content };
}

/** Returns 0 if the answer contains the whole object instead of a range. */
const objectBytesIn = (headers: Headers): number =>
  Number(headers.get('content-range')?.split('/')[1] ?? 0);

const isTemporary = (answer: S3Answer | Error): boolean =>
  answer instanceof Error ||
  answer.status >= 500 ||
  [408, 429].includes(answer.status) ||
  answer.content.includes('<Code>RequestTimeout</Code>');

/** Joins chunks to parts of equal length. Only the last one can be shorter. */
async function* joinParts(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ readonly part: Buffer; readonly isLast: boolean }> {
  let waiting: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    waiting.push(chunk);
    bytes += chunk.length;
    while (bytes > s3PartBytes) {
      const all = Buffer.concat(waiting);
      yield { part: all.subarray(0, s3PartBytes), isLast: false };
      waiting = [all.subarray(s3PartBytes)];
      bytes -= s3PartBytes;
    }
  }
  yield { part: Buffer.concat(waiting), isLast: true };
}

/** Returns the texts of all XML elements with this name. */
function textsOf(xml: string, name: string): string[] {
  const found = xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g'));
  return [...found].map(([, text = '']) => text.replace(/&(#?\w+);/g, decodeReference));
}

const namedSigns = new Map(Object.entries({ lt: '<', gt: '>', quot: '"', apos: "'", amp: '&' }));
const codePointMax = 0x10ffff;

/** The XML library of Go writes quotes as numbers, such as `&#39;`. */
function decodeReference(reference: string, name: string): string {
  if (!name.startsWith('#')) return namedSigns.get(name) ?? reference;
  const code = Number(name.replace('#', '0'));
  return Number.isInteger(code) && code <= codePointMax ? String.fromCodePoint(code) : reference;
}
