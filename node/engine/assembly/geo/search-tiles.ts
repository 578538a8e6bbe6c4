/**
 * The tiles that a search visits: that of the centre, and its eight neighbours. Their step depends on the size of the area, as
 * in Redis. So both find the same members, in the same order.
 *
 * In a large sorted set, a tile with many members is divided into four, until they are outside of the area or have few
 * members. So a search compares few members that it doesn't find, and the nearest ones of any number need little time.
 */
import { PLACES_COMPARED_MAX } from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { Target } from '../collections/collection-access';
import { OrderTree, treeOf } from '../collections/order-tree';
import { elementEnd, itemEnd, scoreOfItem } from '../collections/page';
import { AT_SCORE, nextScored, seekPosition, seekRank } from '../collections/sorted-tree';
import { EARTH_RADIUS, RADIANS } from './distance';
import { tileOfCoordinate, LATITUDE_MAX, LONGITUDE_MAX, scoreOfTile, startOfTile, STEPS } from './geohash';
import {
  addFound,
  tilesOf,
  COMPLETE,
  distanceInArea,
  FOUND_TOO_MANY,
  longitudeAngle,
  Search,
  seeksNearest,
} from './search';
import { cosine, sine } from './trigonometry';

/** Half of the width of the map, in metres. */
const MERCATOR_MAX: f64 = 20037726.37;
/** Tiles with more members are divided. */
const DIVIDED_MEMBERS: u32 = 64;
/** Finding the parts of a tile takes as long as comparing this number of members. */
const DIVISION_WORK: u32 = 16;
/** Bounds have this margin, because they are less exact than distances. */
const MARGIN: f64 = 1.000001;
const MARGIN_METRES: f64 = 0.001;
const COSINE_MARGIN: f64 = 1e-12;
/** In radians. About 64 kilometres. */
const SMALL_ANGLE: f64 = 0.01;

/** Returns the step of the tiles for an area with this radius in metres. */
function stepOfRadius(radius: f64, latitude: f64): u32 {
  if (radius == 0) return STEPS;
  let step: i32 = -1;
  for (let size = radius; size < MERCATOR_MAX; size *= 2) step++;
  // Tiles are narrower near the poles.
  if (abs(latitude) > 66) step -= abs(latitude) > 80 ? 2 : 1;
  return <u32>min(max(step, 1), <i32>STEPS);
}

/** A tile of the search. Its fields are the numbers of the tile. */
@unmanaged
class SearchTile {
  latitude: u32;
  longitude: u32;
}
const TILE_BYTES: usize = 8;

function moved(number: u32, by: i32, step: u32): u32 {
  return by == 0 ? number : (number + by) & ((1 << step) - 1);
}

/** Finds the tiles of the search in `tilesOf`. Returns their number. `step`: that of all tiles. */
function listTiles(thread: Thread, search: Search, step: u32, bounds: Bounds): u32 {
  const latitude = tileOfCoordinate(search.latitude, LATITUDE_MAX, step);
  const longitude = tileOfCoordinate(search.longitude, LONGITUDE_MAX, step);
  // Neighbours behind an edge that is outside of the area aren't needed.
  const excludes = step >= 2;
  const noSouth = excludes && startOfTile(latitude, LATITUDE_MAX, step) < bounds.south;
  const noNorth = excludes && startOfTile(latitude + 1, LATITUDE_MAX, step) > bounds.north;
  const noWest = excludes && startOfTile(longitude, LONGITUDE_MAX, step) < bounds.west;
  const noEast = excludes && startOfTile(longitude + 1, LONGITUDE_MAX, step) > bounds.east;
  let count: u32 = 0;
  for (let index: u32 = 0; index < 9; index++) {
    const north = northOf(index);
    const east = eastOf(index);
    if ((north < 0 && noSouth) || (north > 0 && noNorth) || (east < 0 && noWest) || (east > 0 && noEast)) continue;
    const tile = changetype<SearchTile>(tilesOf(thread) + <usize>count * TILE_BYTES);
    tile.latitude = moved(latitude, north, step);
    tile.longitude = moved(longitude, east, step);
    // If there are only four tiles, two neighbours are the same one. The centre isn't compared, as in Redis.
    const last = changetype<SearchTile>(changetype<usize>(tile) - TILE_BYTES);
    if (count > 1 && last.latitude == tile.latitude && last.longitude == tile.longitude) continue;
    count++;
  }
  return count;
}

/** The order of Redis: centre, north, south, east, west, north-east, north-west, south-east, south-west. */
function northOf(index: u32): i32 {
  if (index == 1 || index == 5 || index == 6) return 1;
  return index == 2 || index > 6 ? -1 : 0;
}
function eastOf(index: u32): i32 {
  if (index == 3 || index == 5 || index == 7) return 1;
  return index == 4 || index == 6 || index == 8 ? -1 : 0;
}

/** A box around the area, in degrees. It is behind the tiles in memory. */
@unmanaged
class Bounds {
  south: f64;
  north: f64;
  west: f64;
  east: f64;
}

/** Finds a box around the area. Its angles must be below a quarter of the earth. */
function findBounds(thread: Thread, search: Search): Bounds {
  const bounds = changetype<Bounds>(tilesOf(thread) + 10 * TILE_BYTES);
  const work = numberScratch(thread);
  const height = search.isBox ? search.height / 2 : search.width;
  const width = search.isBox ? search.width / 2 : search.width;
  const latitudes = height / EARTH_RADIUS / RADIANS;
  // Meridians are nearer to each other at the side of the pole, so the box needs more degrees there.
  const side = search.latitude < 0 ? search.latitude - latitudes : search.latitude + latitudes;
  const longitudes = width / EARTH_RADIUS / cosine(side * RADIANS, work) / RADIANS;
  bounds.south = search.latitude - latitudes;
  bounds.north = search.latitude + latitudes;
  bounds.west = search.longitude - longitudes;
  bounds.east = search.longitude + longitudes;
  return bounds;
}

/** Whether the neighbours of the central tile don't reach the edges of the area. Then the tiles must be larger. */
function isTooSmall(search: Search, step: u32, bounds: Bounds): bool {
  const latitude = tileOfCoordinate(search.latitude, LATITUDE_MAX, step);
  const longitude = tileOfCoordinate(search.longitude, LONGITUDE_MAX, step);
  return (
    startOfTile(moved(latitude, 1, step) + 1, LATITUDE_MAX, step) < bounds.north ||
    startOfTile(moved(latitude, -1, step), LATITUDE_MAX, step) > bounds.south ||
    startOfTile(moved(longitude, 1, step) + 1, LONGITUDE_MAX, step) < bounds.east ||
    startOfTile(moved(longitude, -1, step), LONGITUDE_MAX, step) > bounds.west
  );
}

/** Finds the members in the area. `search.state` contains how it has ended. */
export function searchTiles(thread: Thread, search: Search, target: Target): void {
  const radius = search.isBox
    ? Math.sqrt((search.width / 2) * (search.width / 2) + (search.height / 2) * (search.height / 2))
    : search.width;
  let step = stepOfRadius(radius, search.latitude);
  // With step 1, the tiles cover the whole earth, and the area can be of any size.
  const bounds = findBounds(thread, search);
  if (step > 1 && isTooSmall(search, step, bounds)) step--;
  const count = listTiles(thread, search, step, bounds);
  const isLarge = target.collection != 0;
  const tree = isLarge ? treeOf(target, 2) : changetype<OrderTree>(<usize>0);
  for (let index: u32 = 0; index < count && search.state == COMPLETE; index++) {
    const tile = changetype<SearchTile>(tilesOf(thread) + <usize>index * TILE_BYTES);
    const first = scoreOfTile(tile.latitude, tile.longitude, step);
    const end = first + ((<u64>1) << (52 - step * 2));
    if (isLarge) {
      const rank = seekPosition(thread, tree, AT_SCORE, <f64>first, 0);
      const behind = seekPosition(thread, tree, AT_SCORE, <f64>end, 0);
      visitTile(thread, search, tree, tile.latitude, tile.longitude, step, rank, behind);
    } else {
      visitPage(thread, search, target, <f64>first, <f64>end);
    }
  }
  // Four members take about as long as an argument.
  thread.work += search.compared >> 2;
}

/** Compares the members of a small sorted set that have these scores. */
function visitPage(thread: Thread, search: Search, target: Target, first: f64, end: f64): void {
  for (let at = target.page; at < target.end && search.state == COMPLETE; at = elementEnd(at, 2)) {
    const score = scoreOfItem(itemEnd(at));
    if (score >= end) return;
    if (score >= first) compareMember(thread, search, at, score);
  }
}

/** Returns false if the member isn't in the area. */
function compareMember(thread: Thread, search: Search, element: usize, score: f64): bool {
  search.compared++;
  const distance = distanceInArea(thread, search, score);
  if (distance == -1) return false;
  addFound(thread, search, element, distance);
  return true;
}

/** Compares the members of a tile, which have the ranks from `first` to `end`. */
function visitTile(
  thread: Thread,
  search: Search,
  tree: OrderTree,
  latitude: u32,
  longitude: u32,
  step: u32,
  first: u32,
  end: u32,
): void {
  if (first >= end || search.state != COMPLETE || isOutside(thread, search, latitude, longitude, step)) return;
  if (search.compared > PLACES_COMPARED_MAX) {
    search.state = FOUND_TOO_MANY;
    return;
  }
  if (end - first <= DIVIDED_MEMBERS || step == STEPS) {
    visitRanks(thread, search, tree, first, end, step == STEPS);
    return;
  }
  search.compared += DIVISION_WORK;
  const start = scoreOfTile(latitude, longitude, step);
  const quarter = (<u64>1) << (50 - step * 2);
  const second = seekPosition(thread, tree, AT_SCORE, <f64>(start + quarter), 0);
  const third = seekPosition(thread, tree, AT_SCORE, <f64>(start + quarter * 2), 0);
  const fourth = seekPosition(thread, tree, AT_SCORE, <f64>(start + quarter * 3), 0);
  // The part that is nearest to the centre gives the best bound. Otherwise, the order is that of the scores.
  const near = seeksNearest(search) ? nearestPart(search, latitude, longitude, step) : 0;
  for (let index: u32 = 0; index < 4; index++) {
    const part = index ^ near;
    const from = part == 0 ? first : part == 1 ? second : part == 2 ? third : fourth;
    const to = part == 0 ? second : part == 1 ? third : part == 2 ? fourth : end;
    visitTile(thread, search, tree, latitude * 2 + (part & 1), longitude * 2 + (part >> 1), step + 1, from, to);
  }
}

function nearestPart(search: Search, latitude: u32, longitude: u32, step: u32): u32 {
  const isNorth = search.latitude >= startOfTile(latitude * 2 + 1, LATITUDE_MAX, step + 1);
  const west = longitudeAngle(search.longitude, startOfTile(longitude, LONGITUDE_MAX, step));
  const isEast = longitudeAngle(search.longitude, startOfTile(longitude + 1, LONGITUDE_MAX, step)) < west;
  return (isNorth ? 1 : 0) | (isEast ? 2 : 0);
}

/** `isPoint`: all members have the same place, so one that isn't in the area ends the visit. */
function visitRanks(thread: Thread, search: Search, tree: OrderTree, first: u32, end: u32, isPoint: bool): void {
  let at = seekRank(tree, first);
  for (let left = end - first; left > 0; left--) {
    const isInside = compareMember(thread, search, at, scoreOfItem(itemEnd(at)));
    if (search.state != COMPLETE || (isPoint && !isInside)) return;
    if (left > 1) at = nextScored(tree, at);
  }
}

/** Whether no position of a tile can be in the area. */
function isOutside(thread: Thread, search: Search, latitude: u32, longitude: u32, step: u32): bool {
  const work = numberScratch(thread);
  const south = startOfTile(latitude, LATITUDE_MAX, step);
  const north = startOfTile(latitude + 1, LATITUDE_MAX, step);
  const latitudes = max(max(south - search.latitude, search.latitude - north), 0) * RADIANS * EARTH_RADIUS;
  if (latitudes > search.bound * MARGIN + MARGIN_METRES) return true;
  if (search.isBox && latitudes > (search.height / 2) * MARGIN + MARGIN_METRES) return true;
  const west = startOfTile(longitude, LONGITUDE_MAX, step);
  const east = startOfTile(longitude + 1, LONGITUDE_MAX, step);
  if (search.longitude >= west && search.longitude <= east) return false;
  const gap = min(longitudeAngle(search.longitude, west), longitudeAngle(search.longitude, east));
  if (isBeyond(search, south * RADIANS, north * RADIANS, gap, work)) return true;
  if (!search.isBox) return false;
  // A box ends at a distance along the latitude of the position.
  const angle = search.width / 4 / EARTH_RADIUS;
  if (angle >= 1.5) return false;
  const narrowest = min(cosine(south * RADIANS, work), cosine(north * RADIANS, work));
  return narrowest * sine(gap / 2, work) > sine(angle, work) * MARGIN + MARGIN_METRES / EARTH_RADIUS;
}

/** Whether a part of a meridian is farther away than the bound. `gap`: the angle between it and the meridian of the centre. */
function isBeyond(search: Search, south: f64, north: f64, gap: f64, work: usize): bool {
  const angle = search.bound / EARTH_RADIUS;
  const center = search.latitude * RADIANS;
  if (angle < SMALL_ANGLE) {
    // The haversine formula is more exact for short distances. Each of its terms gets its lowest value.
    const along = sine(max(max(south - center, center - north), 0) / 2, work);
    const across = sine(gap / 2, work);
    const cosines = cosine(center, work) * cosine(max(abs(south), abs(north)), work);
    const nearest = Math.sqrt(along * along + cosines * across * across);
    return nearest > sine(angle / 2, work) * MARGIN + MARGIN_METRES / EARTH_RADIUS;
  }
  if (angle >= Math.PI) return false;
  // The cosine of the distance to a latitude is `a * sin(latitude) + b * cos(latitude)`.
  const a = sine(center, work);
  const b = cosine(center, work) * cosine(gap, work);
  const southSine = sine(south, work);
  const southCosine = cosine(south, work);
  const northSine = sine(north, work);
  const northCosine = cosine(north, work);
  const isBetween = a * southCosine > b * southSine && a * northCosine < b * northSine;
  const highest = isBetween
    ? Math.sqrt(a * a + b * b)
    : max(a * southSine + b * southCosine, a * northSine + b * northCosine);
  return highest < cosine(angle, work) - COSINE_MARGIN;
}
