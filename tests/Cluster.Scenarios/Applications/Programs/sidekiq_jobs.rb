# ruby sidekiq_jobs.rb WRITER_PORT READER_PORT enqueues through the writer's node. It starts a Sidekiq server that uses the reader's node.
require "set"
require "sidekiq"
require "sidekiq/api"

Redis.silence_deprecations = true if Sidekiq::VERSION < "7"

$stdout.sync = true

def report(kind, text) = $stdout.write("#{kind} #{text.to_s.tr("\n", " ")}\n")

def expect(what, expected, actual)
  report("wrong", "#{what}: #{actual} instead of #{expected}") unless expected == actual
end

def at(port) = { url: "redis://127.0.0.1:#{port}", network_timeout: 30 }

class ItemJob
  include Sidekiq::Job
  sidekiq_retry_in { 1 }

  FAILED = Set.new

  def perform(item, may_fail = true)
    raise "first attempt" if may_fail && (item % 50).zero? && FAILED.add?(item)

    report("delivered", item)
  end
end

def put(item) = (item % 5).zero? ? ItemJob.perform_in(1, item) : ItemJob.perform_async(item)

def put_reliable(item) = ItemJob.perform_in((item % 5).zero? ? 1 : 0, item, false)

def stop_server(_)
  Process.kill("TERM", $server)
  Process.wait($server)
  $server = nil
end

def tour(number)
  queue = Sidekiq::Queue.new("idle-#{number}")
  Sidekiq::Client.push_bulk("class" => ItemJob, "queue" => queue.name, "args" => [[-1], [-2], [-3]])
  expect("the jobs of a queue", [-3, -2, -1], queue.map { |job| job.args.first })
  queue.clear
  expect("the size of a cleared queue", 0, queue.size)
  later = ItemJob.perform_in(3600, -1)
  Sidekiq::ScheduledSet.new.find_job(later).delete
  expect("a deleted job", nil, Sidekiq::ScheduledSet.new.find_job(later))
  expect("dead jobs", 0, Sidekiq::Stats.new.dead_size)
  raise "no server has sent a heartbeat" if Sidekiq::ProcessSet.new.none?
end

Sidekiq.configure_server do |config|
  config.redis = at(ENV.fetch("SERVER_PORT"))
  config.logger = Sidekiq::Logger.new($stderr, level: :warn)
end

unless Sidekiq.server?
  Sidekiq.configure_client { |config| config.redis = at(ARGV[0]) }
  $server = spawn({ "SERVER_PORT" => ARGV[1] }, "sidekiq -r ./sidekiq_jobs.rb -C sidekiq.yml", chdir: __dir__, in: File::NULL)
  $stdin.each_line do |line|
    request, number = line.split
    report("ok", send(request, Integer(number)))
  rescue StandardError => e
    report("failed", "#{e.class}: #{e.message}")
  end
  Process.kill("KILL", $server) if $server
end
