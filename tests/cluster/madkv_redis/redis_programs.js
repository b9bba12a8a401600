// What programs for node that use scripts say of a Redis: node redis_programs.js PORT. Each line is the same on any.

const Redis = require('ioredis'), redis = require('redis'), Redlock = require('redlock');
const {RateLimiterRedis} = require('rate-limiter-flexible'), {RedisStore} = require('rate-limit-redis');
const {rateLimit} = require('express-rate-limit'), {Mutex} = require('redis-semaphore');

const port = Number(process.argv[2]), link = new Redis(port);
const say = (name, ...said) => console.log(name, JSON.stringify(said));
const nameOf = (error) => error.name;

async function lockWithRedlock() {
    const locks = new Redlock([link], {retryCount: 2, retryDelay: 20});
    const lock = await locks.lock('door', 100000), second = await locks.lock('door', 1000).catch(nameOf);
    const longer = await lock.extend(200000), life = await link.ttl('door') > 100;
    await longer.unlock();
    say('redlock', second, life, await link.exists('door'), await lock.unlock().catch(nameOf));
}

async function lockWithMutex() {
    const lock = new Mutex(link, 'gate', {lockTimeout: 10000}), other = new Mutex(link, 'gate', {acquireTimeout: 100});
    await lock.acquire();
    const second = await other.acquire().catch((error) => error.message);
    await lock.release();
    await other.acquire();
    await other.release();
    say('redis-semaphore', second, await link.exists('mutex:gate'));
}

async function limitRates() {
    const limiter = new RateLimiterRedis({storeClient: link, points: 3, duration: 100});
    const left = [];
    for (let i = 0; i < 5; i++)
        left.push(await limiter.consume('me').then((found) => found.remainingPoints, (found) => -found.consumedPoints));
    say('rate-limiter-flexible', left, (await Promise.all([1, 2, 3].map(() => limiter.penalty('you')))).length,
        (await limiter.get('you')).consumedPoints);
    const store = new RedisStore({sendCommand: (...words) => link.call(...words)}), answers = [];
    const limit = rateLimit({windowMs: 100000, limit: 2, store, validate: false, handler: () => answers.push('refused')});
    const header = {setHeader: () => {}, getHeader: () => {}, headersSent: false};
    for (let i = 0; i < 4; i++)
        await limit({ip: 'me', headers: {}, app: {get: () => false}}, header, () => answers.push('taken'));
    say('rate-limit-redis', answers);
}

async function runScripts() {
    link.defineCommand('add', {numberOfKeys: 1, lua: "return redis.call('incrby', KEYS[1], ARGV[1])"});
    say('ioredis', await link.add('sum', 5), await link.pipeline().add('sum', 1).add('sum', 1).exec(),
        await link.multi().add('sum', 1).get('sum').exec());
    const client = await redis.createClient({url: `redis://127.0.0.1:${port}`}).connect();
    say('node-redis', await client.eval('return {KEYS[1], ARGV[1]}', {keys: ['key'], arguments: ['word']}));
    await client.quit();
}

(async () => {
    for (const act of [lockWithRedlock, lockWithMutex, limitRates, runScripts])
        await act();
    link.disconnect();
})();
