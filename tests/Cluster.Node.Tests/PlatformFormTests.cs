using Cluster.Node.Tests.Support;
using Cluster.Platform;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

[Trait("Platform", "Linux")]
public sealed class PlatformFormTests
{
    [Fact, Trait("Tier", "2")]
    public async Task A_folder_moves_between_the_forms_after_a_kill_and_only_the_Linux_form_binds_its_calls()
    {
        using TemporaryFolder data = new(), traces = new();
        string[] forms = ["portable", "linux", "portable"];
        foreach (var (round, form) in forms.Index())
        {
            string trace = Path.Combine(traces.Path, "bindings");
            using var node = NodeProcess.StartLoneNode(
                data.Path, [], (CurrentPlatform.Variable, form), ("LD_DEBUG", "bindings"), ("LD_DEBUG_OUTPUT", trace));
            using var client = await LineClient.ConnectAsync((await node.ReadyAsync()).Resp);
            Assert.Equal($":{round + 1}", await client.CallAsync("INCR starts"));

            string bound = await File.ReadAllTextAsync($"{trace}.{node.Id}");
            if (form == "linux") Assert.Contains("`fdatasync'", bound);
            else Assert.DoesNotMatch("`(fdatasync|eventfd_write|preadv2|sync_file_range|mallopt)'", bound);
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task Buckets_get_folders_that_every_system_keeps_apart()
    {
        using var data = new TemporaryFolder();
        using var node = NodeProcess.StartNode(data.Path);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{(await node.ReadyAsync()).Http}/api/buckets/") };
        foreach (string name in (string[])["users", "Users", "con"])
            (await http.PostAsync($"{name}/documents", new StringContent("{}", null, "application/json"))).EnsureSuccessStatusCode();
        Assert.All(["Users+1", "con+0", "users"], copy => Assert.True(Directory.Exists(Path.Combine(data.Path, "buckets", copy))));
    }
}
