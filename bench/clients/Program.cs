// Usage: clients CONNECTION [CLIENT_PORTS HTTP_PORTS]
using Cluster.Bench.Clients;

List<Writer> writers = [await RedisWriter.OpenAsync("StackExchange.Redis-3", args[0])];
if (args is [_, var clientPorts, var httpPorts])
    writers.AddRange([await SqlWriter.OpenAsync(httpPorts), new BucketWriter(httpPorts), new JournalWriter(clientPorts)]);
await Writer.RunAsync(writers);
