/**
 * Values as applications store them, made by a seeded generator. Names, amounts and times vary in
 * each value, so that only their structure repeats.
 */

/** Returns numbers from 0 to 1 (mulberry32). */
export function makeRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let word = Math.imul(state ^ (state >>> 15), state | 1);
    word ^= word + Math.imul(word ^ (word >>> 7), word | 61);
    return ((word ^ (word >>> 14)) >>> 0) / 2 ** 32;
  };
}

const firstNames =
  'Ada Ben Carla Dmitri Elif Farid Greta Hiro Ines Jonas Kavya Liam Mei Noor Olga Pablo Quinn Rosa Sven Tariq Uma Viktor Wanda Ximena Yusuf Zoe Amara Bruno Chloe Diego'.split(
    ' ',
  );
const lastNames =
  'Andersen Bauer Costa Dubois Eriksen Fischer Garcia Hansen Ivanov Jensen Kowalski Lopez Moreau Nakamura Okafor Petrov Quist Rossi Schmidt Tanaka Ueda Vargas Weber Xu Yilmaz Zhang Baker Clarke Dawson Ellis'.split(
    ' ',
  );
const words =
  'amber basket candle desk engine folder garden hammer island jacket kettle lantern mirror notebook orange pencil quilt rocket saddle table umbrella velvet window yellow zipper anchor bottle carpet dragon elbow'.split(
    ' ',
  );
const cities =
  'Aarhus Berlin Cairo Dakar Essen Fukuoka Geneva Hanoi Izmir Jakarta Kyoto Lima Madrid Nairobi Oslo'.split(
    ' ',
  );
const agents = [
  'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36',
  'Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:127.0) Gecko/20100101 Firefox/127.0',
  'Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.5 Mobile/15E148 Safari/604.1',
  'curl/8.5.0',
];

export type ValueKind = 'json' | 'html' | 'logs' | 'uuids' | 'random';
export const valueKinds: readonly ValueKind[] = ['json', 'html', 'logs', 'uuids', 'random'];

/** Makes values of one kind. */
export class ValueGenerator {
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = makeRandom(seed);
  }

  next(kind: ValueKind): Buffer {
    if (kind === 'random') return this.#bytes(100 + this.#below(201));
    if (kind === 'json') return Buffer.from(this.#json());
    if (kind === 'html') return Buffer.from(this.#html());
    if (kind === 'logs') return Buffer.from(this.#logLines());
    return Buffer.from(Array.from({ length: 4 }, () => this.uuid()).join(','));
  }

  #below(end: number): number {
    return Math.floor(this.#random() * end);
  }

  #of(list: readonly string[]): string {
    return list[this.#below(list.length)] ?? '';
  }

  #bytes(length: number): Buffer {
    return Buffer.from(Array.from({ length }, () => this.#below(256)));
  }

  uuid(): string {
    const hex = this.#bytes(16).toString('hex');
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
  }

  #time(): string {
    return new Date(1.76e12 + this.#below(3e10)).toISOString();
  }

  /** 100 to 300 bytes: a user, a line of an order, or the state of a session. */
  #json(): string {
    const first = this.#of(firstNames);
    const last = this.#of(lastNames);
    const id = 1_000_000 + this.#below(9_000_000);
    const kind = this.#below(3);
    if (kind === 0) {
      return JSON.stringify({
        id,
        name: `${first} ${last}`,
        email: `${first}.${last}${this.#below(100)}@example.com`.toLowerCase(),
        city: this.#of(cities),
        active: this.#random() < 0.8,
        roles: this.#random() < 0.1 ? ['user', 'admin'] : ['user'],
        createdAt: this.#time(),
      });
    }
    if (kind === 1) {
      return JSON.stringify({
        orderId: id,
        sku: `${this.#of(words).slice(0, 3).toUpperCase()}-${1000 + this.#below(9000)}`,
        title: `${this.#of(words)} ${this.#of(words)}`,
        quantity: 1 + this.#below(9),
        price: { amount: this.#below(50_000) / 100, currency: this.#of(['EUR', 'USD', 'GBP']) },
        status: this.#of(['pending', 'paid', 'shipped', 'delivered']),
        updatedAt: this.#time(),
      });
    }
    return JSON.stringify({
      userId: id,
      locale: this.#of(['en-US', 'de-DE', 'fr-FR', 'ja-JP']),
      theme: this.#of(['dark', 'light']),
      cart: Array.from({ length: this.#below(4) }, () => ({
        sku: this.#below(10_000),
        count: 1 + this.#below(5),
      })),
      lastSeen: 1_760_000_000_000 + this.#below(3e10),
      csrf: this.#bytes(8).toString('hex'),
    });
  }

  /** A part of a page, of 500 to 2,000 bytes. */
  #html(): string {
    const items = Array.from({ length: 3 + this.#below(8) }, () => {
      const word = this.#of(words);
      return `  <li class="product-item" data-id="${this.#below(1e6)}"><a href="/products/${word}-${this.#below(1e4)}">${word} ${this.#of(words)}</a><span class="price">€${(this.#below(50_000) / 100).toFixed(2)}</span></li>`;
    });
    return `<section id="${this.#of(words)}">\n<h2>${this.#of(words)} for ${this.#of(firstNames)}</h2>\n<ul class="product-list">\n${items.join('\n')}\n</ul>\n</section>`;
  }

  /** One to five lines of an access log. */
  #logLines(): string {
    const line = (): string =>
      `${1 + this.#below(223)}.${this.#below(256)}.${this.#below(256)}.${this.#below(256)} - - [${this.#time()}] "${this.#of(['GET', 'GET', 'GET', 'POST', 'PUT'])} /api/v1/${this.#of(words)}/${this.#below(1e5)} HTTP/1.1" ${this.#of(['200', '200', '200', '304', '404', '500'])} ${this.#below(50_000)} "-" "${this.#of(agents)}"`;
    return Array.from({ length: 1 + this.#below(5) }, line).join('\n');
  }
}
