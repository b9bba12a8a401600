// Fills and clears caches of node's programs until standard input ends: node redis_caches.mjs PORT

import KeyvRedis from '@keyv/redis';
import {Keyv} from 'keyv';
import {createStorage} from 'unstorage';
import driver from 'unstorage/drivers/redis';

const url = `redis://127.0.0.1:${process.argv[2]}`;

function openKeyv(namespace) {
    const cache = new Keyv(new KeyvRedis(url, {throwOnErrors: true}), {namespace, throwOnErrors: true});
    return {set: (key, value) => cache.set(key, value, 600000), get: (key) => cache.get(key), clear: () => cache.clear(),
        close: () => cache.disconnect()};
}

function openUnstorage(base) {
    const cache = createStorage({driver: driver({base, url, ttl: 600})});
    return {set: (key, value) => cache.setItem(key, value), get: (key) => cache.getItem(key), clear: () => cache.clear(),
        close: () => cache.dispose()};
}

// How many of the numbers it has.
async function count(cache, numbers) {
    const found = await Promise.all(numbers.map((number) => cache.get(`n${number}`)));
    return found.filter((value, number) => value === number).length;
}

async function fillAndClear(cache, other, size) {
    const numbers = [...Array(size).keys()];
    await Promise.all(numbers.map((number) => cache.set(`n${number}`, number)));
    const before = await count(cache, numbers);
    await cache.clear();
    const after = await count(cache, numbers), kept = await other.get('kept');
    if (before !== size || after !== 0 || kept !== 'yes')
        throw new Error(`${before} were there, ${after} after clear; the other cache has ${kept}`);
}

let isOver = false;
process.stdin.on('end', () => { isOver = true; }).resume();
// keyv removes each key with a command of its own, unstorage all with one.
const pairs = [[openKeyv('a'), openKeyv('b'), 500], [openUnstorage('c'), openUnstorage('d'), 5000]];
await Promise.all(pairs.map(([, other]) => other.set('kept', 'yes')));
console.log('begun');
for (let isLast = false; !isLast;) {
    isLast = isOver;
    await Promise.all(pairs.map((pair) => fillAndClear(...pair)));
}
await Promise.all(pairs.flatMap(([cache, other]) => [cache.close(), other.close()]));
console.log('all cleared');
