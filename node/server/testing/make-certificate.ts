/** Makes certificates for tests, without programs or packages. */
import { generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { der } from '@r-db/tls/testing/encode-der.ts';

export interface TestCertificate {
  /** PEM */
  readonly certificate: string;
  readonly key: string;
}

export interface IssueOptions {
  /** Validity from now on. Negative: it has expired. Default: 30. */
  readonly days?: number;
  /** Names of the server, in addition to 127.0.0.1 and localhost. */
  readonly hosts?: readonly string[];
  /** As from a public authority: it has only the names of `hosts`, and clients can't use it. */
  readonly isPublic?: boolean;
}

export interface Authority extends TestCertificate {
  issue(subject: string, options?: IssueOptions): TestCertificate;
}

const tags = { integer: 2, bits: 3, octets: 4, object: 6, text: 12, time: 24, list: 48, set: 49 };
const objects = {
  ecdsaWithSha256: '2a8648ce3d040302',
  commonName: '550403',
  basicConstraints: '551d13',
  alternativeNames: '551d11',
  extendedKeyUsage: '551d25',
  serverAuth: '2b06010505070301',
};

const object = (hex: string): Buffer => der(tags.object, Buffer.from(hex, 'hex'));
const algorithm = der(tags.list, object(objects.ecdsaWithSha256));
const yes = Buffer.from([1, 1, 0xff]);

function nameOf(text: string): Buffer {
  const attribute = der(tags.list, object(objects.commonName), der(tags.text, Buffer.from(text)));
  return der(tags.list, der(tags.set, attribute));
}

function timeOf(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\.\d+/, '').replace(/[-T:]/g, '');
  return der(tags.time, Buffer.from(digits));
}

interface Content {
  readonly issuer: string;
  readonly subject: string;
  readonly days: number;
  readonly publicKey: KeyObject;
  readonly extension: Buffer;
}

function signed({ issuer, subject, days, publicKey, extension }: Content, key: KeyObject): string {
  const nowMs = Date.now();
  const dayMs = 86_400_000;
  const content = der(
    tags.list,
    der(0xa0, der(tags.integer, Buffer.from([2]))),
    der(tags.integer, Buffer.from([1]), randomBytes(8)),
    algorithm,
    nameOf(issuer),
    der(tags.list, timeOf(nowMs - 10 * dayMs), timeOf(nowMs + days * dayMs)),
    nameOf(subject),
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, der(tags.list, extension)),
  );
  const signature = der(tags.bits, Buffer.from([0]), sign('sha256', content, key));
  const text = der(tags.list, content, algorithm, signature).toString('base64');
  return `-----BEGIN CERTIFICATE-----\n${text.replace(/.{64}/g, '$&\n')}\n-----END CERTIFICATE-----\n`;
}

export function makeAuthority(name = 'test authority', { days = 30 } = {}): Authority {
  const makeKeys = () => generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const exported = (key: KeyObject) => key.export({ type: 'pkcs8', format: 'pem' }).toString();
  const own = makeKeys();
  const constraints = der(tags.octets, der(tags.list, yes));
  const authority = der(tags.list, object(objects.basicConstraints), yes, constraints);
  return {
    certificate: signed(
      { issuer: name, subject: name, days, publicKey: own.publicKey, extension: authority },
      own.privateKey,
    ),
    key: exported(own.privateKey),
    issue: (subject, { days = 30, hosts = [], isPublic = false } = {}) => {
      const { publicKey, privateKey } = makeKeys();
      const names = der(
        tags.list,
        ...(isPublic ? [] : [der(0x87, Buffer.from([127, 0, 0, 1]))]),
        ...(isPublic ? hosts : ['localhost', ...hosts]).map((host) => der(0x82, Buffer.from(host))),
      );
      const usage = der(tags.octets, der(tags.list, object(objects.serverAuth)));
      const extension = Buffer.concat([
        der(tags.list, object(objects.alternativeNames), der(tags.octets, names)),
        ...(isPublic ? [der(tags.list, object(objects.extendedKeyUsage), usage)] : []),
      ]);
      const content = { issuer: name, subject, days, publicKey, extension };
      return { certificate: signed(content, own.privateKey), key: exported(privateKey) };
    },
  };
}
