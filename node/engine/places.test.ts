import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { expectNoLeak, type Harness, makeHarness, run } from './testing/engine-harness.ts';

const ask = (harness: Harness, line: string): string => run(harness, line.split(' '));

/** The texts of a reply with bulk strings. */
const texts = (reply: string): string[] =>
  reply.split('\r\n').filter((text, index) => index % 2 === 0 && index > 0 && text !== '');

const sicily = 'GEOADD k 13.361389 38.115556 Palermo 15.087269 37.502669 Catania';

/** Replies of Valkey 8.1.8 and Redis 7.0.15. */
const answers: Readonly<Record<string, string>> = {
  'GEOPOS k Palermo nobody':
    '*2\r\n*2\r\n$20\r\n13.36138933897018433\r\n$20\r\n38.11555639549629859\r\n*-1\r\n',
  'GEOHASH k Palermo nobody Catania': '*3\r\n$11\r\nsqc8b49rny0\r\n$-1\r\n$11\r\nsqdtr74hyu0\r\n',
  'GEODIST k Palermo Catania': '$11\r\n166274.1516\r\n',
  'GEODIST k Palermo Catania mi': '$8\r\n103.3182\r\n',
  'GEODIST k Palermo nobody': '$-1\r\n',
  'ZSCORE k Palermo': '$16\r\n3479099956230698\r\n',
  'GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km DESC WITHDIST WITHHASH':
    '*2\r\n*3\r\n$7\r\nPalermo\r\n$8\r\n190.4424\r\n:3479099956230698\r\n*3\r\n$7\r\nCatania\r\n$7\r\n56.4413\r\n:3479447370796909\r\n',
  'GEOSEARCH k FROMMEMBER Palermo BYBOX 400 400 km ASC': '*2\r\n$7\r\nPalermo\r\n$7\r\nCatania\r\n',
  'GEOADD k 1e300 -1 x': `-ERR invalid longitude,latitude pair ${BigInt(1e300)}.000000,-1.000000\r\n`,
  'GEOADD k inf -1e-7 x': '-ERR invalid longitude,latitude pair inf,-0.000000\r\n',
  'GeoSearch k BYRADIUS 1 m ASC DESC':
    '-ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GeoSearch\r\n',
  'GEORADIUSBYMEMBER_RO k Catania 0 m': '*1\r\n$7\r\nCatania\r\n',
  'GEORADIUSBYMEMBER_RX k Catania 0 m': '<CALL GEORADIUSBYMEMBER_RX>',
  'GEORADIUBYMEMBER k Catania 0 m': '<CALL GEORADIUBYMEMBER>',
};

/** Distances of places all over the world in kilometres, as both servers store them. */
const storedDistances = [
  '14689.667048842173 15188.588548914599 7334.550073020026 2599.4306637239683 6743.350248525809',
  '16333.654796864032 14315.050835238157 5729.769117171497 2576.0717577294295 6268.48006862191',
  '18016.978194350126 13072.613924687754 4221.677223522467 3336.422656476416 14443.21506978461',
  '19711.77170431592 11656.461731717112 3028.5219295297206 4429.99863021214 14730.583513517733',
  '18561.312782935 10188.224768732156 2661.4145507430608 13617.101378521564 14872.158142898463',
  '16811.20988999138 8758.48177437332 3409.804126397907 12445.687297665005 14789.411034579698',
].flatMap((line) => line.split(' ').map(Number));

interface Place {
  readonly name: string;
  readonly longitude: number;
  readonly latitude: number;
}

/** Returns the middle of the smallest tile, because this is the position that a sorted set contains. */
function inTile(coordinate: number, limit: number): number {
  const tile = Math.floor(((coordinate + limit) / (limit * 2)) * 2 ** 26);
  return ((tile + 0.5) / 2 ** 26) * limit * 2 - limit;
}

/** Most of the places are in two towns, and the others anywhere. */
function makePlaces(count: number): readonly Place[] {
  const random = seededRandom(52);
  return Array.from({ length: count }, (_, index) => {
    const [longitude = 0, latitude = 0, size = 0] = [
      [2.35, 48.85, 0.2],
      [179.95, -17, 0.2],
      [0, 0, 85],
    ][index % 5 === 0 ? 2 : index % 2] as readonly number[];
    const place = longitude + (random() * 2 - 1) * size * (size === 85 ? 2 : 1);
    return {
      name: `p${index}`,
      longitude: inTile(place > 180 ? place - 360 : place, 180),
      latitude: inTile(latitude + (random() * 2 - 1) * size, 85.05112878),
    };
  });
}

function addPlaces(harness: Harness, places: readonly Place[]): void {
  for (let from = 0; from < places.length; from += 2000) {
    const words = places
      .slice(from, from + 2000)
      .flatMap(({ name, longitude, latitude }) => [`${longitude}`, `${latitude}`, name]);
    run(harness, ['GEOADD', 'k', ...words]);
  }
}

const earthMetres = 6372797.560856;
const radians = (degrees: number): number => (degrees * Math.PI) / 180;

function metresBetween(a: Place, b: Place): number {
  const u = Math.sin(radians(b.latitude - a.latitude) / 2);
  const v = Math.sin(radians(b.longitude - a.longitude) / 2);
  const cosines = Math.cos(radians(a.latitude)) * Math.cos(radians(b.latitude));
  return 2 * earthMetres * Math.asin(Math.sqrt(u * u + cosines * v * v));
}

/** Returns the point on a sphere with the radius 1. */
function pointOf({ longitude, latitude }: Place): [number, number, number] {
  const [east, north] = [radians(longitude), radians(latitude)];
  return [Math.cos(north) * Math.cos(east), Math.cos(north) * Math.sin(east), Math.sin(north)];
}

/** Compares straight lines, which is much faster than `metresBetween`. `points` has three numbers for each place. */
function countNearer(points: Float64Array, center: Place, metres: number): number {
  const [x, y, z] = pointOf(center);
  const chord = 2 * Math.sin(metres / earthMetres / 2);
  let count = 0;
  for (let at = 0; at < points.length; at += 3) {
    const u = (points[at] ?? 0) - x;
    const v = (points[at + 1] ?? 0) - y;
    const w = (points[at + 2] ?? 0) - z;
    if (Math.sqrt(u * u + v * v + w * w) < chord) count++;
  }
  return count;
}

describe('places', () => {
  it('have the positions, distances and errors of Redis', () => {
    const harness = makeHarness();
    expect(ask(harness, sicily)).to.equal(':2\r\n');
    for (const [line, reply] of Object.entries(answers)) {
      expect(ask(harness, line), line).to.equal(reply);
    }
    expectNoLeak(harness);
  });

  it('have stored distances with all digits of Redis', () => {
    const harness = makeHarness();
    const names = storedDistances.map((_, index) => `p${index}`);
    for (const [index, name] of names.entries()) {
      const longitude = ((index * 73) % 360) - 179.5;
      ask(harness, `GEOADD k ${longitude} ${((index * 37) % 170) - 84.75} ${name}`);
    }
    ask(harness, 'GEOSEARCHSTORE {k}d k FROMLONLAT 15 37 BYRADIUS 25000 km STOREDIST');
    const stored = texts(run(harness, ['ZMSCORE', '{k}d', ...names]));
    expect(stored.map(Number)).to.deep.equal(storedDistances);
    expectNoLeak(harness);
  });

  it('are found among thousands, also behind the date line', () => {
    const harness = makeHarness();
    const places = makePlaces(20_000);
    addPlaces(harness, places);
    const centers = [
      { name: '', longitude: 2.35, latitude: 48.85 },
      { name: '', longitude: -179.99, latitude: -17 },
      { name: '', longitude: 10, latitude: 70 },
      { name: '', longitude: -100, latitude: -50 },
    ];
    for (const center of centers) {
      const near = places
        .map((place) => ({ name: place.name, metres: metresBetween(center, place) }))
        .sort((one, other) => one.metres - other.metres);
      const from = `GEOSEARCH k FROMLONLAT ${center.longitude} ${center.latitude}`;
      for (const metres of [500, 7000, 2_000_000]) {
        const expected = near.filter((place) => place.metres <= metres).map(({ name }) => name);
        const reply = texts(ask(harness, `${from} BYRADIUS ${metres} m`));
        expect(reply.toSorted()).to.deep.equal(expected.toSorted());
      }
      for (const count of [1, 10, 400]) {
        const expected = near.slice(0, count).map(({ name }) => name);
        const reply = texts(ask(harness, `${from} BYRADIUS 25000 km COUNT ${count}`));
        expect(reply).to.deep.equal(expected);
      }
      expect(texts(ask(harness, `${from} BYRADIUS 25000 km COUNT 7 ANY`))).to.have.length(7);
    }
    expectNoLeak(harness);
  });

  it('are refused if a search finds too many, but the nearest ones are returned', () => {
    const harness = makeHarness();
    const count = engineLimits.placesFoundMax + 1;
    // They have the same place, so no tile can be divided.
    addPlaces(
      harness,
      Array.from({ length: count }, (_, index) => ({
        name: `p${index}`,
        longitude: 5,
        latitude: 5,
      })),
    );
    const search = 'GEOSEARCH k FROMLONLAT 5 5 BYRADIUS 1 km';
    expect(ask(harness, search)).to.match(/^-ERR a search may find at most .* use a smaller area/);
    expect(ask(harness, search.replace('GEOSEARCH', 'GEOSEARCHSTORE k'))).to.match(
      /^-ERR a search/,
    );
    expect(texts(ask(harness, `${search} COUNT 3`))).to.have.length(3);
    expect(ask(harness, 'ZCARD k')).to.equal(`:${count}\r\n`);
    expect(ask(harness, search.replace(' 5 5 ', ' 6 6 '))).to.equal('*0\r\n');
    expectNoLeak(harness);
  });

  for (const degrees of [0.001, 0.1, 3]) {
    it(`are found from every direction and distance, in a dense area of ${degrees} degrees`, () => {
      const harness = makeHarness();
      const random = seededRandom(7);
      const makePlace = (name: string, size: number): Place => ({
        name,
        longitude: inTile(11.25 + (random() - 0.5) * size, 180),
        latitude: inTile(52.5 + (random() - 0.5) * Math.min(size, 60), 85.05112878),
      });
      const places = Array.from({ length: 100_000 }, (_, index) => makePlace(`${index}`, degrees));
      addPlaces(harness, places);
      const points = Float64Array.from(places.flatMap(pointOf));
      for (let turn = 0; turn < 120; turn++) {
        const center = makePlace('', degrees * 100 ** random());
        const count = [1, 100, engineLimits.placesFoundMax / 2][turn % 3] ?? 1;
        const area = turn % 2 === 0 ? 'BYRADIUS 20000 km' : 'BYBOX 50000 50000 km';
        const search = `GEOSEARCH k FROMLONLAT ${center.longitude} ${center.latitude} ${area} COUNT ${count}`;
        const names = texts(ask(harness, search));
        expect(names.length, search).to.equal(count);
        const last = metresBetween(center, places[Number(names.at(-1))] as Place);
        expect(countNearer(points, center, last - 1e-6), search).to.be.lessThan(count);
        expect(countNearer(points, center, last + 1e-6), search).to.be.at.least(count);
      }
    });
  }

  it('can be stored over their own key, and in transactions', () => {
    const harness = makeHarness();
    ask(harness, sicily);
    const search = 'FROMLONLAT 15 37 BYRADIUS 200 km';
    expect(ask(harness, `GEOSEARCHSTORE k k ${search} COUNT 1 STOREDIST`)).to.equal(':1\r\n');
    expect(ask(harness, 'ZRANGE k 0 -1 WITHSCORES')).to.equal(
      '*2\r\n$7\r\nCatania\r\n$16\r\n56.4412578701582\r\n',
    );
    for (const line of [
      'MULTI',
      sicily,
      `GEORADIUS k 15 37 99 km STORE k`,
      `GEORADIUS k 0 0 1 m`,
    ]) {
      ask(harness, line);
    }
    expect(ask(harness, 'EXEC')).to.equal('*3\r\n:1\r\n:1\r\n*0\r\n');
    expect(ask(harness, 'GEORADIUS k 0 0 1 m STORE k')).to.equal(':0\r\n');
    expect(ask(harness, 'EXISTS k')).to.equal(':0\r\n');
    expectNoLeak(harness);
  });
});
