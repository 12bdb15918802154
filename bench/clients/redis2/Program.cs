// Usage: redis2 CONNECTION
using Cluster.Bench.Clients;

await Writer.RunAsync([await RedisWriter.OpenAsync("StackExchange.Redis-2", args[0])]);
