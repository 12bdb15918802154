<?php
// php laravel_jobs.php QUEUE WRITER_PORT READER_PORT pushes jobs through the writer's node. It forks a worker that uses the reader's node.
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Events\Dispatcher;
use Illuminate\Queue\{Capsule\Manager, Worker, WorkerOptions};
use Illuminate\Redis\RedisManager;

foreach (['Queue', 'Redis', 'Events'] as $part) require "Illuminate/$part/autoload.php";

function say($kind, $text) { echo "$kind " . strtr("$text", "\n", ' ') . "\n"; }

function connect($name, $port) {
    $queues = new Manager;
    $server = ['host' => '127.0.0.1', 'port' => (int) $port, 'read_timeout' => 30, 'prefix' => 'laravel_database_'];
    $queues->getContainer()->instance('redis', new RedisManager($queues->getContainer(), 'phpredis', ['default' => $server]));
    $queues->addConnection(['driver' => 'redis', 'connection' => 'default', 'queue' => $name, 'retry_after' => 25]);
    return $queues->getQueueManager();
}

class ItemJob {
    public function fire($job, $item) {
        if ($item % 7 == 6 && $job->attempts() == 1) return $job->release();
        say('delivered', $item);
        $job->delete();
    }
}

class Reporter implements ExceptionHandler {
    public function report(Throwable $e) { say('error', $e->getMessage()); }
    public function shouldReport(Throwable $e) { return true; }
    public function render($request, Throwable $e) { throw $e; }
    public function renderForConsole($output, Throwable $e) { throw $e; }
}

[, $name, $writer, $reader] = $argv;
if (($child = pcntl_fork()) == 0) {
    $worker = new Worker(connect($name, $reader), new Dispatcher, new Reporter, fn() => false);
    while (true) $worker->runNextJob('default', $name, new WorkerOptions(sleep: 0.2, maxTries: 0));
}

$queue = connect($name, $writer)->connection();
while ($line = fgets(STDIN)) {
    [$request, $item] = sscanf($line, '%s %d');
    try {
        say('ok', match ($request) {
            'put' => $item % 5 == 4 ? $queue->later(1, 'ItemJob', $item) : $queue->push('ItemJob', $item),
            'tour' => $queue->size(),
        });
    } catch (Throwable $e) {
        say('failed', get_class($e) . ': ' . $e->getMessage());
    }
}
posix_kill($child, SIGKILL);
