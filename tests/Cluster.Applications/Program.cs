using Cluster.Applications;

// Cluster.Applications NAME WRITER_PORT READER_PORT. ApplicationProcess in the scenarios describes the requests.
string writer = ConnectionString(args[1]), reader = ConnectionString(args[2]);
IApplication application = args[0] switch
{
    "distributed-cache" => new DistributedCacheApplication(writer, reader),
    "hybrid-cache" => new HybridCacheApplication(writer, reader),
    "data-protection" => new DataProtectionApplication(writer, reader),
    "signalr" => await SignalRApplication.StartAsync(writer, reader),
    "redlock" => new RedLockApplication(writer, reader),
    "hangfire" => new HangfireApplication(writer, reader),
    _ => throw new ArgumentException($"unknown application: {args[0]}"),
};

while (Console.ReadLine()?.Split(' ') is [var request, var number])
{
    try
    {
        int item = int.Parse(number);
        if (request == "put") await application.PutAsync(item);
        if (request == "tour") await application.TourAsync(item);
        Report.Line("ok", request == "get" ? await application.GetAsync(item) : "");
    }
    catch (Exception failure)
    {
        Report.Line("failed", $"{failure.GetType().Name}: {failure.Message}");
    }
}

static string ConnectionString(string port) => $"127.0.0.1:{port},abortConnect=false,syncTimeout=30000,asyncTimeout=30000";
