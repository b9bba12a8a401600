// Reads keys through the client-side cache of node-redis: node redis_follower.js PORT KEY...
// For each line of input, a number, it reads until all keys have that value, and then says "seen".

const assert = require('assert');
const readline = require('readline');
const {createClient, BasicClientSideCache} = require('redis');

const PATIENCE_MS = 60000;
const [port, ...keys] = process.argv.slice(2);

async function follow(client, value) {
    for (const end = Date.now() + PATIENCE_MS; ;) {
        const values = await Promise.all(keys.map((key) => client.get(key)));
        if (values.every((found) => found === value))
            return;
        assert(Date.now() < end, `the cache has ${values}, and the store ${value}`);
        await new Promise((resolve) => setTimeout(resolve, 1));
    }
}

async function main() {
    const cache = new BasicClientSideCache();
    const client = await createClient({url: `redis://127.0.0.1:${port}`, RESP: 3, clientSideCache: cache}).connect();
    await follow(client, null);
    await follow(client, null);
    assert.strictEqual(cache.stats().hitCount, keys.length, 'the second reads did not come from the cache');
    console.log('ready');
    for await (const line of readline.createInterface({input: process.stdin})) {
        await follow(client, line);
        await client.set('own', line);
        assert.strictEqual(await client.get('own'), line, 'the cache hides a write of its own client');
        console.log('seen');
    }
    await client.close();
}

main();
