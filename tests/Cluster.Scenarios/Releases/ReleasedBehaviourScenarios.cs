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

    public static TheoryData<string> Versions => PastRelease.Versions;

    public static TheoryData<string> DescribedVersions =>
        [.. PastRelease.Compared.Select(release => release.Version).Except(["0.2.0"])];

    [Theory, MemberData(nameof(Versions))]
    public void Command_lines_and_requests_give_their_results(string version)
    {
        var results = builds.Results.ToLookup(result => result.Key.Build, result => result.Value);
        Facts.AssertKept([.. results[builds[version]].SelectMany(facts => facts)], results[builds.Current].SelectMany(facts => facts));
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task The_released_program_is_a_client_of_this_node(string version) => Facts.AssertKept(
        builds.Results[(builds[version], Scripts.Client)], await builds.Current.RunAsync(Scripts.Client, PastRelease.Of(version)));

    [Theory, MemberData(nameof(Versions))]
    public Task Routes_keep_their_fields_and_metrics_their_labels(string version) =>
        KeepsAsync(version, build => build.RunAsync(Scripts.Reads));

    [Theory, MemberData(nameof(DescribedVersions))]
    public async Task The_routes_of_the_OpenAPI_document_stay_described_and_keep_their_fields(string version)
    {
        var released = await OpenApiAsync(builds[version]);
        Facts.AssertKept([.. Described(released, "")], Described(await OpenApiAsync(builds.Current), ""));
        var reads =
            from path in released.GetProperty("paths").EnumerateObject()
            let url = path.Name.Replace("{bucket}", "people").Replace("{database}", "app")
            where !url.Contains('{') && !url.EndsWith("openapi.json", StringComparison.Ordinal)
            where path.Value.TryGetProperty("get", out var get) && !get.GetProperty("parameters").EnumerateArray()
                .Any(parameter => parameter.GetProperty("in").ValueEquals("query") && parameter.GetProperty("required").GetBoolean())
            select url == "/health/stoppable" ? $"! GET {url}" : $"GET {url}"; // a cluster cannot spare its only node
        await KeepsAsync(version, build => build.RunAsync(string.Join('\n', reads)));

        static async Task<JsonElement> OpenApiAsync(Installation build) =>
            JsonElement.Parse((await build.CallAsync("GET /api/openapi.json")).Text);
    }

    [Theory, MemberData(nameof(Versions))]
    public Task Commands_INFO_fields_and_CONFIG_names_are_kept(string version) => KeepsAsync(version, async build =>
    {
        using var client = build.Node.Connect();
        List<string> facts = [];
        foreach (string command in new[] { "INFO", "CLUSTER INFO", "CLIENT INFO" })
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

    [Theory, MemberData(nameof(Versions))]
    public async Task Random_commands_that_the_release_accepts_get_its_replies(string version)
    {
        using RespClient released = builds[version].Node.Connect(), current = builds.Current.Node.Connect();
        foreach (var key in (await current.CallAsync("KEYS", "[^g]*")).Items!) await current.CallAsync("DEL", key.Text);
        var generator = new TypeCommandGenerator(new Random(1));
        string[][] commands = [.. Enumerable.Range(0, RandomCommands).Select(_ => generator.Next())];
        int compared = 0;
        foreach (string[] command in commands)
        {
            if (await released.CallAsync(command) is not { Kind: not ReplyKind.Error } expected) continue;
            Assert.Equal(Describe(command, expected), Describe(command, await current.CallAsync(command)));
            compared++;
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
    private Task<TimeSpan> KeepsAsync(string version, Func<Installation, Task<List<string>>> read) => Poll.UntilAsync(
        $"the answers of {version} are kept", async () => Facts.Lost(await read(builds[version]), await read(builds.Current)), Poll.Seldom);
}
