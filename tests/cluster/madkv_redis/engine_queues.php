<?php
// Queues for PHP; the command line is that of engine_queues.js.
[, $program, $task, $port, $first, $end] = $argv;

if ($program === 'laravel') {
    require 'Illuminate/Queue/autoload.php';
    require 'Illuminate/Redis/autoload.php';
    $container = new Illuminate\Container\Container();
    $redis = new Illuminate\Redis\RedisManager($container, 'phpredis', ['default' => ['host' => '127.0.0.1', 'port' => $port]]);
    $queue = new Illuminate\Queue\RedisQueue($redis, 'default', null, 600, 1);
    $queue->setContainer($container);
    $put = fn ($number) => $queue->push('job', $number);
    $work = function () use ($queue) {
        if ($job = $queue->pop()) {
            echo $job->payload()['data'], "\n";
            $job->delete();
        }
    };
} else {
    require 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';
    $stream = Symfony\Component\Messenger\Bridge\Redis\Transport\Connection::fromDsn(
        "redis://127.0.0.1:$port/jobs", ['delete_after_ack' => true, 'serializer' => 0]);
    $put = fn ($number) => $stream->add((string) $number, []);
    $work = function () use ($stream) {
        if ($message = $stream->get()) {
            echo json_decode($message['data']['message'])->body, "\n";
            $stream->ack($message['id']);
        }
    };
}
while ($task === 'work') {
    $work();
}
for ($number = (int) $first; $number < $end; $number++) {
    $put($number);
}
