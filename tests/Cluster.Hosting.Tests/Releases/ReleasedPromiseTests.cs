using System.Text.Json;
using System.Text.RegularExpressions;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>
/// What a release's manual promised must hold on this build. Its guarantees have tests with the trait Guarantee. A test of another
/// sentence quotes it in the trait Promise, after the release's version.
/// </summary>
public class ReleasedPromiseTests
{
    [Fact, Trait("Tier", "2"), Trait("Needs", "releases")]
    public void Each_guarantee_of_a_release_has_a_test_and_each_quoted_promise_is_in_its_manual()
    {
        string tests = string.Concat(Repository.Sources("tests").Select(file => Repository.Text(file)));
        foreach (string version in BuiltTree.Versions)
        {
            string folder = Path.Combine(BuiltTree.Release(version).Root, "docs");
            string[] guarantees = Find(Repository.Text(folder, "guarantees.md"), @"(?m)^- \*\*(G\d+)");
            Assert.NotEmpty(guarantees);
            Assert.Empty(guarantees.Except(Find(tests, @"Trait\(""Guarantee"", ""(\w+)")));

            var pages = Directory.GetFiles(folder, "*.md", SearchOption.AllDirectories).Select(page => Repository.Text(page));
            string manual = Regex.Replace(string.Concat(pages), @"\s+", " ");
            Assert.All(Find(tests, $@"Trait\(""Promise"", ""{version}: (.*)""\)"), promise => Assert.Contains(promise, manual));
        }
    }

    [Fact]
    [Trait("Promise", "0.3.0: `POST v2/pipeline`, `v3/pipeline` and `v3/cursor`, in JSON.")]
    public async Task A_strict_decoder_reads_a_blob_of_Hrana_2_if_the_node_pads_Base64()
    {
        const string Request = """{"requests": [{"type": "execute", "stmt": {"sql": "SELECT x'01'"}}]}""";
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.sqlite.pad-base64"] = "on";
            options.Settings["cluster.write-timeout"] = "60s";
        });
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = node.HttpAddress };
        using var created = await http.PutAsync("/api/sqlite/app", null);
        created.EnsureSuccessStatusCode();

        using var reply = await http.PostAsync("/api/sqlite/app/v2/pipeline", new StringContent(Request));
        var response = JsonElement.Parse(await reply.Content.ReadAsStringAsync()).GetProperty("results")[0].GetProperty("response");
        var cell = response.GetProperty("result").GetProperty("rows")[0][0];
        Assert.Equal([1], Convert.FromBase64String(cell.GetProperty("base64").GetString()!));
    }

    private static string[] Find(string text, string pattern) => [.. Regex.Matches(text, pattern).Select(match => match.Groups[1].Value)];
}
