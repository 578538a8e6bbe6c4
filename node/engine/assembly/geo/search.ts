/** The state of a search for places: its area, and the members that it has found. */
import { PLACES_FOUND_MAX } from '../generated/constants';
import { exchangeWindow, joinScratch, numberScratch, Thread } from '../arena-layout';
import { itemEnd } from '../collections/page';
import { orderScored, SCORED_BYTES, scoredAt } from '../collections/scored-elements';
import { copyBytes } from '../memory/bytes';
import { dropBlob, makeBuffer } from '../twin/record';
import { distanceBetween, latitudeDistance, RADIANS } from './distance';
import { latitudeOfScore, longitudeOfScore } from './geohash';

// The order of the results.
export const UNORDERED: u32 = 0;
export const ASCENDING: u32 = 1;
export const DESCENDING: u32 = 2;

// How a search has ended.
export const COMPLETE: u32 = 0;
/** It has as many members as ANY needs. */
export const HAS_ENOUGH: u32 = 1;
export const FOUND_TOO_MANY: u32 = 2;
export const NEEDS_MEMORY: u32 = 3;

@unmanaged
export class Search {
  /** The centre, in degrees. */
  longitude: f64;
  latitude: f64;
  /** Metres of the unit in which the client gives distances. */
  unit: f64;
  /** In metres. A circle has no height, and its radius is the width. */
  width: f64;
  height: f64;
  /** Members that are farther away are no results, in metres. */
  bound: f64;
  /** At most so many members are results; 0: all. */
  count: u32;
  /** The found members with their distances, and memory to order them. */
  list: usize;
  spare: usize;
  room: u32;
  found: u32;
  /** Number of members that were compared with the area. */
  compared: u32;
  state: u32;
  order: u32;
  isBox: bool;
  isAny: bool;
  /** Whether `bound` is the distance of the last result. Others at the same distance are none then. */
  isFull: bool;
  withDistance: bool;
  withHash: bool;
  withCoordinates: bool;
  storesDistance: bool;
}

/** The first list has room for this number of members, or for fewer if only the nearest ones are results. */
const FIRST_ROOM: u32 = 512;
const FIRST_ROOM_MIN: u32 = 32;

/** The memory behind the longest short page. */
// @ts-ignore: decorator
@inline
export function searchOf(thread: Thread): Search {
  return changetype<Search>(joinScratch(thread) + 320);
}

/** Whether only the nearest members are results. Then a search can leave out what is farther away. */
// @ts-ignore: decorator
@inline
export function seeksNearest(search: Search): bool {
  return search.count != 0 && search.order == ASCENDING && !search.isAny;
}

/** Gets memory for the first results. Returns false if there is none. */
export function beginSearch(thread: Thread, search: Search): bool {
  search.found = 0;
  search.compared = 0;
  search.state = COMPLETE;
  search.isFull = false;
  search.room = 0;
  search.list = 0;
  search.bound = search.isBox ? Infinity : search.width;
  const isShort = seeksNearest(search) && search.count < FIRST_ROOM / 2;
  return growList(thread, search, isShort ? max(search.count * 2, FIRST_ROOM_MIN) : FIRST_ROOM);
}

export function endSearch(thread: Thread, search: Search): void {
  const memory = min(search.list, search.spare);
  if (search.list != 0) dropBlob(thread, memory);
}

function growList(thread: Thread, search: Search, room: u32): bool {
  const bytes = room * SCORED_BYTES * 2;
  const list = makeBuffer(thread, bytes);
  if (list == 0) return false;
  copyBytes(list, search.list, search.found * SCORED_BYTES);
  endSearch(thread, search);
  search.list = list;
  search.spare = list + <usize>room * SCORED_BYTES;
  search.room = room;
  return true;
}

/** Returns the distance of a position from the centre, in metres, or -1 if it is outside of the area. */
export function distanceInArea(thread: Thread, search: Search, score: f64): f64 {
  const work = numberScratch(thread);
  const longitude = longitudeOfScore(score);
  const latitude = latitudeOfScore(score);
  if (search.isBox) {
    if (latitudeDistance(latitude, search.latitude) > search.height / 2) return -1;
    if (distanceBetween(longitude, latitude, search.longitude, latitude, work) > search.width / 2) return -1;
  }
  const distance = distanceBetween(search.longitude, search.latitude, longitude, latitude, work);
  return distance > search.bound || (search.isFull && distance == search.bound) ? -1 : distance;
}

/** Adds a member to the results, which can end the search. */
export function addFound(thread: Thread, search: Search, element: usize, distance: f64): void {
  if (search.found == search.room && !makeRoom(thread, search)) return;
  const scored = scoredAt(search.list, search.found++);
  scored.score = search.order == DESCENDING ? -distance : distance;
  scored.item = element;
  scored.bytes = <u32>(itemEnd(element) - element);
  if (search.isAny && search.found >= search.count) search.state = HAS_ENOUGH;
}

/** Drops the farthest members if only the nearest ones are results. Otherwise, the list becomes longer. */
function makeRoom(thread: Thread, search: Search): bool {
  const found = search.found;
  if (seeksNearest(search) && search.count <= found / 2) {
    orderFound(thread, search);
    search.found = search.count;
    search.isFull = true;
    search.bound = scoredAt(search.list, search.found - 1).score;
    return true;
  }
  if (found >= PLACES_FOUND_MAX) search.state = FOUND_TOO_MANY;
  else if (!growList(thread, search, min(found * 4, PLACES_FOUND_MAX))) search.state = NEEDS_MEMORY;
  return search.state == COMPLETE;
}

/** Orders the results by their distance, and those at the same distance by their names. */
export function orderFound(thread: Thread, search: Search): void {
  const ordered = orderScored(thread, search.list, search.spare, search.found);
  if (ordered == search.list) return;
  search.spare = search.list;
  search.list = ordered;
}

/** Memory for the tiles of a search (search-tiles.ts). */
// @ts-ignore: decorator
@inline
export function tilesOf(thread: Thread): usize {
  return exchangeWindow(thread);
}

/** Returns an angle in radians between two longitudes in degrees. */
export function longitudeAngle(from: f64, to: f64): f64 {
  const gap = abs(from - to);
  return min(gap, 360 - gap) * RADIANS;
}
