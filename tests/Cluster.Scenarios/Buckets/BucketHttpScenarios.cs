using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Buckets;

[Trait("Tier", "2")]
public class BucketHttpScenarios
{
    private const string Insert = "{'command':'insert','documents':[{'_id':9}]}";

    private static readonly (string Request, int Status, string Reply)[] Exchanges =
    [
        ("GET /", 200, "{'buckets':[]}"),
        ("GET /b", 404, "no bucket b"),
        ("POST /b/update {'filter':{},'update':{'n':1}}", 404, "no bucket b"),
        ("POST /b/documents?requestId=17 {}", 400, "UUID of version 7"),
        ("GET /a.b", 400, "bucket name"),
        ("POST /b/documents {'_id':1,'n':5}\r\n[{'_id':'1','n':6}]", 200, "{'ids':[1,'1']}"),
        ("POST /b/documents {'_id':2} {'_id':1}", 409, "'DuplicateKey','documentIndex':1"),
        ("POST /b/documents {'_id':2", 400, "invalid JSON"),
        ("POST /b/documents?requestId=00000001-0000-7000-8000-000000000000 {'_id':2}", 410, "'StaleRequest','time':"),
        ("GET /b/documents/2", 404, "no document"),
        ("GET /b/documents/'1'", 200, "'n':6"),
        ("PUT /b/documents/a%2Fb%252F {'n':7}", 200, "{'existed':false}"),
        ("GET /b/documents?sort=-n&limit=1&local=true", 200, "{'_id':'a/b%2F','n':7}"),
        ("POST /b/index {'fields':'n'}", 200, "{'created':true}"),
        ("GET /b/explain?filter={'n':5}", 200, "'examined':1"),
        ("POST /b/update {'filter':{'n':5},'update':{'n':8}}", 200, "{'matched':1}"),
        ($"POST /b/transaction {{'commands':[{Insert},{{'command':'delete','filter':{{}},'expect':1}}]}}", 409, "UnexpectedCount"),
        ($"POST /b/transaction {{'commands':[{Insert}]}}", 200, "{'results':[{'ids':[9]}]}"),
        ("DELETE /b/documents/9 {'filter':{'n':1}}", 400, "no body"),
        ("DELETE /b/documents/9", 200, "{'deleted':1}"),
        ("POST /b/delete", 400, "is required"),
        ("POST /b/find {'n':1}", 400, "unknown argument"),
        ("DELETE /b?filter={}", 400, "whole bucket"),
        ("DELETE /b/", 400, "whole bucket"),
        ("DELETE //b", 400, "whole bucket"),
        ("GET /b/delete", 405, "POST"),
        ("GET /b/changes?after=5&wait=30", 200, "{'sequence':6,'kind':'delete','id':9,"),
        ("GET /b/changes?after=7", 400, "InvalidCursor"),
        ("POST /b/vacuum", 200, "'documents':3"),
        ("GET /", 200, "{'buckets':['b']}"),
        ("DELETE /b", 200, "deletedBytes"),
        ("GET /", 200, "{'buckets':[]}"),
        ("PUT /b/documents/7 {'n':{'$numberLong':'5'}}", 200, "{'existed':false}"),
        ("GET /b/changes?after=1-00000000", 410, "ChangeGap"),
        ("GET /b", 200, "'changeCursor':'1-"),
    ];

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_node_loads_buckets_on_first_use_serves_every_route_and_stops_cleanly()
    {
        using var folder = new Folder();
        using var node = new Member("alone", folder.Path, 0, "cluster.shards=2", "cluster.write-timeout=20s");
        await node.StartAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/health/live");
        Assert.DoesNotMatch(@"MongoDB|Cluster\.Buckets", await File.ReadAllTextAsync($"/proc/{node.Process!.Id}/maps"));
        foreach (var (request, status, text) in Exchanges)
        {
            var reply = await BucketApi.SendAsync(node, request);
            Assert.True(reply.Status == status && reply.Body.Contains(text.Replace('\'', '"')), $"{request}: {reply}\n{node.Log.Tail()}");
        }

        string metrics = await http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics");
        Assert.Contains("""cluster_bucket_requests_total{status="409",command="insert"} 1""", metrics);
        Assert.Contains("""cluster_bucket_copy_sequence{bucket="b"} 1""", metrics);
        await Poll.UntilAsync("the deletion is logged", () => node.Log.Find(0, "deleting the bucket").Length == 1);
        using var export = NodeProcess.Start(node.Log, "bucket", "export", $"cluster://127.0.0.1:{node.HttpPort}/b", "--local");
        Assert.Equal(0, await export.ExitCodeAsync());
        Assert.Equal(["""{"_id":7,"n":{"$numberLong":"5"}}"""], export.Output);
        node.Process.Send(Signal.Terminate);
        Assert.Equal(0, await node.Process.ExitCodeAsync());

        string left = Directory.CreateDirectory(Path.Combine(folder.Path, "buckets", "deleted")).FullName;
        await node.StartAsync();
        await Poll.UntilAsync("the copy of a deleted bucket is removed without a request", () => !Directory.Exists(left));
    }
}
