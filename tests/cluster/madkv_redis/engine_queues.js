// Queues for Node: node engine_queues.js PROGRAM put|work PORT FIRST END
// put adds the jobs FIRST to END - 1. work prints the number of each job that it gets, until it is killed.
const [program, task, port, first, end] = process.argv.slice(2);
const connection = {host: '127.0.0.1', port: Number(port)};
const numbers = Array.from({length: end - first}, (_, index) => Number(first) + index);
const show = async (job) => console.log(String(job.data.number));

async function putAll(put) {
    for (const number of numbers)
        await put({number});
    process.exit(0);
}

const PROGRAMS = {
    bullmq() {
        const {Queue, Worker} = require('bullmq');
        if (task === 'work')
            return new Worker('jobs', show, {connection, concurrency: 5});
        const queue = new Queue('jobs', {connection});
        return putAll((data) => queue.add('job', data, {delay: data.number % 10 === 0 ? 50 : 0}));
    },
    bull() {
        const queue = new (require('bull'))('jobs', {redis: connection});
        return task === 'work' ? queue.process(show) : putAll((data) => queue.add(data));
    },
    'bee-queue'() {
        const queue = new (require('bee-queue'))('jobs', {redis: connection});
        return task === 'work' ? queue.process(show) : putAll((data) => queue.createJob(data).save());
    },
    async 'node-resque'() {
        const {Queue, Worker} = require('node-resque');
        const jobs = {job: {perform: (data) => show({data})}};
        const side = new (task === 'work' ? Worker : Queue)({connection, queues: ['jobs'], timeout: 100}, jobs);
        await side.connect();
        return task === 'work' ? side.start() : putAll((data) => side.enqueue('jobs', 'job', [data]));
    },
    // It stores nothing: its worker is a server that prints what another server sends it.
    async 'socket.io'() {
        const Redis = require('ioredis'), {Server} = require('socket.io');
        const {createAdapter} = require('@socket.io/redis-adapter');
        const sender = new Redis(connection);
        const server = new Server({adapter: createAdapter(sender, new Redis(connection))});
        if (task === 'work')
            return server.on('job', (data) => show({data}));
        while ((await sender.pubsub('NUMSUB', 'socket.io-request#/#'))[1] < 2)
            continue;
        return putAll((data) => server.serverSideEmit('job', data) && sender.ping());
    },
};

PROGRAMS[program]();
