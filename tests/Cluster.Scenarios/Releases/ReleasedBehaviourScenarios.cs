using System.Text.Json;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>Asks each release and this build the same. The release's answer is the expected one.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public class ReleasedBehaviourScenarios(RunningBuilds builds) : IClassFixture<RunningBuilds>
{
    private static readonly int RandomCommands = Loops.Of(2_000);

    public static IEnumerable<object[]> Setups =>
        RunningBuilds.Setups.Where(setup => setup.Release is not null).Select(setup => (object[])[setup.Release!.Version, setup.WithSet]);

    public static IEnumerable<object[]> DescribedSetups => Setups.Where(row => row[0] is not "0.2.0");

    [Theory, MemberData(nameof(Setups))]
    public void Command_lines_and_requests_give_their_results(string version, bool withSet)
    {
        var results = builds.Results.ToLookup(result => result.Key.Build, result => result.Value);
        Facts.AssertKept(
            [.. results[builds.Released(version, withSet)].SelectMany(facts => facts)],
            results[builds.Current(withSet)].SelectMany(facts => facts));
    }

    [Theory, MemberData(nameof(Setups))]
    public async Task The_released_program_is_a_client_of_this_node(string version, bool withSet) => Facts.AssertKept(
        builds.Results[(builds.Released(version, withSet), Scripts.Client)],
        await builds.Current(withSet).RunAsync(Scripts.Client, PastRelease.Of(version)));

    [Theory, MemberData(nameof(Setups))]
    public async Task The_status_of_the_archive_keeps_its_fields_in_both_programs(string version, bool withSet)
    {
        await KeepsAsync(version, withSet, build => build.RunAsync(Scripts.ArchiveStatus));
        await KeepsAsync(version, withSet, build => build.RunAsync(Scripts.ArchiveStatus, PastRelease.Of(version)));
    }

    [Theory, MemberData(nameof(Setups))]
    public Task Routes_keep_their_fields_and_metrics_their_labels(string version, bool withSet) =>
        KeepsAsync(version, withSet, build => build.RunAsync(Scripts.Reads));

    [Theory, MemberData(nameof(DescribedSetups))]
    public async Task The_routes_of_the_OpenAPI_document_stay_described_and_keep_their_fields(string version, bool withSet)
    {
        var released = await OpenApiAsync(builds.Released(version, withSet));
        Facts.AssertKept([.. Described(released, "")], Described(await OpenApiAsync(builds.Current(withSet)), ""));
        var reads =
            from path in released.GetProperty("paths").EnumerateObject()
            let url = path.Name.Replace("{bucket}", "people").Replace("{database}", "app")
            where !url.Contains('{') && !url.EndsWith("openapi.json", StringComparison.Ordinal)
            where path.Value.TryGetProperty("get", out var get) && !get.GetProperty("parameters").EnumerateArray()
                .Any(parameter => parameter.GetProperty("in").ValueEquals("query") && parameter.GetProperty("required").GetBoolean())
            // A cluster cannot spare its only node, and has no authority without TLS.
            select url is "/health/stoppable" or "/api/join/authority" ? $"! GET {url}" : $"GET {url}";
        await KeepsAsync(version, withSet, build => build.RunAsync(string.Join('\n', reads)));

        static async Task<JsonElement> OpenApiAsync(Installation build) =>
            JsonElement.Parse((await build.CallAsync("GET /api/openapi.json")).Text);
    }

    [Theory, MemberData(nameof(Setups))]
    public Task Commands_INFO_fields_and_CONFIG_names_are_kept(string version, bool withSet) => KeepsAsync(version, withSet, async build =>
    {
        using var client = build.Node.Connect();
        List<string> facts = [];
        string[] ofCluster = withSet ? [] : ["CLUSTER INFO"]; // a single Redis server refuses it
        foreach (string command in (string[])["INFO", "CLIENT INFO", .. ofCluster])
        {
            var fields = Facts.Matches((await client.CallAsync(command.Split(' '))).Text, @"^# \w+|^(?!errorstat_)\w+:|[\w-]+=").ToList();
            Assert.NotEmpty(fields);
            facts.AddRange(fields.Select(field => $"{command}: {field}"));
        }

        facts.AddRange((await ItemsAsync("COMMAND", "LIST")).Select(name => $"the command {name}"));
        facts.AddRange((await ItemsAsync("CONFIG", "GET", "*")).Chunk(2).Select(pair => $"CONFIG GET {pair[0]}"));
        facts.AddRange((await ItemsAsync("MEMORY", "STATS")).Chunk(2).Select(pair => $"MEMORY STATS: {pair[0]}"));
        foreach (var category in await ItemsAsync("ACL", "CAT"))
            facts.AddRange((await ItemsAsync("ACL", "CAT", category.Text)).Select(name => $"{name} in @{category}"));
        return facts;

        async Task<Reply[]> ItemsAsync(params string[] command) => (await client.CallAsync(command)).Items!;
    });

    [Theory, MemberData(nameof(Setups))]
    public async Task Random_commands_that_the_release_accepts_get_its_replies(string version, bool withSet)
    {
        using RespClient released = builds.Released(version, withSet).Node.Connect(), current = builds.Current(withSet).Node.Connect();
        var generator = new TypeCommandGenerator(new Random(1));
        string[][] commands = [.. Enumerable.Range(0, RandomCommands).Select(_ => generator.Next())];
        int compared = 0;
        try
        {
            foreach (string[] command in commands)
            {
                if (await released.CallAsync(command) is not { Kind: not ReplyKind.Error } expected) continue;
                Assert.Equal(Describe(command, expected), Describe(command, await current.CallAsync(command)));
                compared++;
            }
        }
        finally
        {
            // The other tests, and the next release, expect only the greeting.
            foreach (var client in (RespClient[])[released, current])
                foreach (var key in (await client.CallAsync("KEYS", "[^g]*")).Items!) await client.CallAsync("DEL", key.Text);
        }

        Assert.InRange(compared, RandomCommands / 2, RandomCommands);

        static string Describe(string[] command, Reply reply) => $"{string.Join(' ', command)}: {reply.Kind} " + (
            command[0] is "KEYS" or "SPOP" or "SRANDMEMBER" or "HRANDFIELD" or "HGETALL" or "HKEYS" or "HVALS" or "SMEMBERS" or "SINTER"
                or "SUNION" or "SDIFF" && reply.Items is { } unordered
                ? string.Join(", ", unordered.Select(item => item.Text).Order(StringComparer.Ordinal))
                : $"{reply}");
    }

    /// <summary>All of a document but its prose and its version. A parameter goes by its name.</summary>
    private static IEnumerable<string> Described(JsonElement value, string path) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject()
            .Where(field => field is not { Name: "summary" or "description" or "version", Value.ValueKind: JsonValueKind.String })
            .SelectMany(field => Described(field.Value, $"{path} {field.Name}")).Append(path),
        JsonValueKind.Array => value.EnumerateArray().SelectMany(item => Described(
            item, item.ValueKind == JsonValueKind.Object && item.TryGetProperty("name", out var name) ? $"{path} {name}" : path)),
        _ => [$"{path} = {value}"],
    };

    /// <summary>Some fields and samples appear only after background work, so both builds are asked until they agree.</summary>
    private Task<TimeSpan> KeepsAsync(string version, bool withSet, Func<Installation, Task<List<string>>> read) => Poll.UntilAsync(
        $"the answers of {version} are kept",
        async () => Facts.Lost(await read(builds.Released(version, withSet)), await read(builds.Current(withSet))),
        Poll.Seldom);
}
