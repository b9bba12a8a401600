// What redis_recorder.py does, through the clients that npm has: node redis_recorder.js HOST PORT NUMBER HISTORY

const fs = require('fs'), Redis = require('ioredis'), redis = require('redis');

const [host, port, first, path] = process.argv.slice(2);
const THREADS = 4, SHARED_KEYS = 4, FRESH_SHARE = 0.1;
let over = false;

const told = (value) => value === null ? '-' : '=' + value;
const choose = (list) => list[Math.floor(Math.random() * list.length)];

async function call(ask, number, word, key, value) {
    const write = (...fields) => fs.appendFileSync(path, fields.join('\t') + '\n');
    const argument = word === 'SWAP' ? '=' + value : '-', began = process.hrtime.bigint();
    try {
        const old = await ask[word](key, value);
        const result = word !== 'DELETE' ? told(old) : old === null ? 'not_found' : 'found';
        write(number, began, process.hrtime.bigint(), word, key, argument, 'ok', result);
    } catch (error) {
        const code = error.message.split(' ')[0];
        if (code !== 'TRYAGAIN' && (code !== 'INDOUBT' || word === 'GET'))
            throw error;
        write(number, began, '-', word, key, argument, code === 'TRYAGAIN' ? 'fail' : 'unknown', '-');
    }
}

async function run(ask, number) {
    for (let count = 1; !over; count++) {
        const value = `c${number}.${count}`;
        if (Math.random() < FRESH_SHARE)
            await call(ask, number, 'SWAP', `fresh-${value}`, value);
        else
            await call(ask, number, choose(['GET', 'SWAP', 'SWAP', 'DELETE']), `k${choose([...Array(SHARED_KEYS).keys()])}`,
                       value);
    }
}

(async () => {
    const one = new Redis({host, port: Number(port)}), two = redis.createClient({url: `redis://${host}:${port}`});
    await two.connect();
    const clients = [
        {GET: (key) => one.get(key), SWAP: (key, value) => one.set(key, value, 'GET'), DELETE: (key) => one.getdel(key)},
        {GET: (key) => two.get(key), SWAP: (key, value) => two.set(key, value, {GET: true}), DELETE: (key) => two.getDel(key)},
    ];
    process.stdin.on('end', () => over = true).resume();
    await Promise.all([...Array(THREADS).keys()].map((i) => run(clients[i % 2], Number(first) + i)));
    one.disconnect();
    await two.quit();
})();
