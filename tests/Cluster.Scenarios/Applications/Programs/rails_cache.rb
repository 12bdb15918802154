# ruby rails_cache.rb WRITER_PORT READER_PORT: two instances of a site share Rails's Redis cache.
require "logger"
require "active_support"
require "active_support/cache"
require "active_support/core_ext/numeric/time"

$stdout.sync = true

def report(kind, text) = $stdout.write("#{kind} #{text.to_s.tr("\n", " ")}\n")

def expect(what, expected, actual)
  raise $error if $error

  report("wrong", "#{what}: #{actual} instead of #{expected}") unless expected == actual
end

# Rails raises no error of the server. Only this handler learns of them.
WRITER, READER = ARGV.take(2).map do |port|
  ActiveSupport::Cache.lookup_store(
    :redis_cache_store, url: "redis://127.0.0.1:#{port}", read_timeout: 30, error_handler: ->(exception:, **) { $error = exception })
end

def put(item)
  case item % 3
  when 0 then WRITER.write(item, "item-#{item}", expires_in: 3600)
  when 1 then WRITER.write_multi({ item => "item-#{item}", "page-#{item}" => [item] })
  else WRITER.fetch_multi(item, "page-#{item}", expires_in: 3600) { "item-#{item}" }
  end
end

def get(item) = READER.read(item)

def tour(number)
  visits, page = "tour-#{number}-visits", "tour-#{number}-page"
  expect("the first write", true, WRITER.write(visits, 1, raw: true, unless_exist: true))
  expect("the second write", false, READER.write(visits, 5, raw: true, unless_exist: true))
  expect("increment", 11, READER.increment(visits, 10))
  expect("fetch", "text", WRITER.fetch(page) { "text" })
  expect("read_multi", { page => "text" }, READER.read_multi(page, "missing"))
  WRITER.delete_matched("tour-#{number}-*")
  expect("a deleted key is there", false, READER.exist?(page))
end

$stdin.each_line do |line|
  request, number = line.split
  $error = nil
  answer = send(request, Integer(number))
  $error ? raise($error) : report("ok", answer)
rescue StandardError => e
  report("failed", "#{e.class}: #{e.message}")
end
