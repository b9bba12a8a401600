// Clients of node's locks and rate limiters contend, round after round: node redis_contenders.js PORT PORT
// redis_failover_tests.py says what it reads and prints. Any error or broken promise ends it with status 1.

const assert = require('assert'), readline = require('readline');
const Redis = require('ioredis'), Redlock = require('redlock'), {Mutex} = require('redis-semaphore');
const {RateLimiterRedis} = require('rate-limiter-flexible'), {RedisStore} = require('rate-limit-redis');
const {rateLimit} = require('express-rate-limit');

const LIFE_MS = 3600000;  // of locks and windows: none ends during a test
const ROUNDS = 5;         // of each kind of work, for each line of input
const REQUESTS = 12, ALLOWED = 5;  // in a round of a rate limiter
const links = [2, 3, 2, 3].map((word) => new Redis(Number(process.argv[word]), '127.0.0.1'));
const left = new Map();   // what finished rounds left in the store
const upTo = (count) => Array.from({length: count}, (_, index) => index + 1);

// Each client adds to a counter by GET and SET, which only the lock makes safe. `take` returns how to release it.
async function contendForLock(name, take) {
    let holders = 0;
    await Promise.all(links.map(async (link) => {
        const release = await take(link);
        assert.equal(++holders, 1, `${name} has two holders`);
        await link.set(`${name}:count`, Number(await link.get(`${name}:count`)) + 1);
        holders--;
        await release();
    }));
    left.set(`${name}:count`, String(links.length));
}

async function redlock(name) {
    await contendForLock(name, async (link) => {
        const locks = new Redlock([link], {retryCount: -1, retryDelay: 10, retryJitter: 5});
        locks.on('clientError', (error) => { throw error; });
        const lock = await (await locks.lock(name, LIFE_MS)).extend(LIFE_MS);
        return () => lock.unlock();
    });
    left.set(name, null);
}

async function semaphore(name) {
    await contendForLock(name, async (link) => {
        const lock = new Mutex(link, name, {lockTimeout: LIFE_MS, acquireTimeout: LIFE_MS});
        await lock.acquire();
        return () => lock.release();
    });
    left.set(`mutex:${name}`, null);
}

// `request` returns the number that a client's request got, and whether it may pass.
async function contendForLimit(key, request) {
    const answers = await Promise.all(upTo(REQUESTS).map((number) => request(number % links.length)));
    assert.deepEqual(answers.sort(([a], [b]) => a - b), upTo(REQUESTS).map((number) => [number, number <= ALLOWED]));
    left.set(key, String(REQUESTS));
}

const limiters = links.map((link) => new RateLimiterRedis({storeClient: link, points: ALLOWED, duration: LIFE_MS / 1000}));
function flexible(name) {
    return contendForLimit(`rlflx:${name}`, (client) => limiters[client].consume(name).then(
        (found) => [found.consumedPoints, true], (found) => [found.consumedPoints ?? assert.fail(found), false]));
}

const guards = links.map((link) => rateLimit({
    windowMs: LIFE_MS, limit: ALLOWED, validate: false, legacyHeaders: false, keyGenerator: (request) => request.name,
    store: new RedisStore({sendCommand: (...words) => link.call(...words)}), handler: () => {}}));
function express(name) {
    return contendForLimit(`rl:${name}`, async (client) => {
        const request = {name};
        let passes = false;
        await guards[client](request, {}, (error) => { assert.ifError(error); passes = true; });
        return [request.rateLimit.used, passes];
    });
}

(async () => {
    const kinds = [redlock, semaphore, flexible, express], rounds = kinds.map(() => 0);
    let isOver = false, onRound = () => {};
    const working = Promise.all(kinds.map(async (kind, index) => {
        while (!isOver) {
            await kind(`${kind.name}:${rounds[index]}`);
            rounds[index]++;
            onRound();
        }
    }));
    for await (const _ of readline.createInterface({input: process.stdin})) {
        const goals = rounds.map((count) => count + ROUNDS);
        while (rounds.some((count, index) => count < goals[index]))
            await new Promise((resolve) => { onRound = resolve; });
        console.log('going');
    }
    isOver = true;
    await working;
    await Promise.all([...left].map(async ([key, value]) => assert.deepEqual([key, await links[0].get(key)], [key, value])));
    links.forEach((link) => link.disconnect());
    console.log('all held');
})();
