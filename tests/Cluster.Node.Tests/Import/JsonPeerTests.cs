using System.Text.RegularExpressions;
using Cluster.Node.Tests.Feeds;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Import;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Node.Tests.Import;

/// <summary>Beside Valkey with valkey-json. No distribution has that module, so CLUSTER_JSON_MODULE names a build of it.</summary>
[Trait("Needs", "valkey"), Trait("Tier", "4")]
public sealed class JsonPeerTests(RunningNode node, ITestOutputHelper output) : MoveFixture(node)
{
    [Fact]
    public async Task Random_commands_have_the_peer_s_replies_and_effects()
    {
        using var valkey = await StartAsync();
        using RawConnection peer = new(valkey.Port), here = new(Port);
        Dictionary<string, int> counts = [];
        List<string> differences = [];
        var generator = new JsonCommandGenerator(new Random(1), protocol: 2, longest: 40);
        for (int step = 0; step < Loops.Of(10_000); step++)
        {
            string[] command = generator.Next().Command, read = ["JSON.GET", command[1]];
            // The peer sends several replies to that.
            if (command[0] == "JSON.RESP" && generator.Path is { IsLegacy: true, Parent: null }) continue;
            string before = here.Call(read);
            var (expected, actual) = (Normal(peer.Call(command)), Normal(here.Call(command)));
            var (theirs, ours) = (peer.Call(read), here.Call(read));
            bool isEqual = expected == actual && Normal(theirs) == Normal(ours);
            string? verdict = isEqual ? "equal" : DifferenceOf(command, generator.Path, expected, actual);
            if (verdict is null) differences.Add($"{before}\n  {string.Join(' ', command)}\n  {expected} {theirs}\n  {actual} {ours}");
            else counts[verdict] = counts.GetValueOrDefault(verdict) + 1;
            if (theirs == ours) continue;
            peer.Call(generator.TextOf(command[1]) is { } text ? ["JSON.SET", command[1], "$", text] : ["DEL", command[1]]);
        }

        foreach (var (verdict, count) in counts.OrderByDescending(pair => pair.Value)) output.WriteLine($"{count} {verdict}");
        string shortest = string.Join('\n', differences.OrderBy(one => one.Length).Take(5));
        Assert.True(differences.Count == 0, $"{differences.Count} differ:\n{shortest}");
    }

    [Fact]
    public async Task A_live_import_copies_documents_and_replays_every_write()
    {
        using var source = await StartAsync();
        Assert.Empty(await EveryWrite.RunAsync(source.Port, 0, "copied", OfPeer));
        var following = ImportAsync(1, "taken over", source.Url, "--follow");
        await AcknowledgedAsync(source, following);
        Assert.Empty(await EveryWrite.RunAsync(source.Port, 0, "followed", [.. OfPeer, .. JsonMoveTests.SpreadKeys]));
        await ImportAsync(0, "resuming", source.Url);
        Contents.AssertEqual(await ContentsAsync(source.Port), await ContentsAsync());
        await ImportAsync(0, "no differences", source.Url, "--verify");
        await source.RunAsync("INCR mark");
        await following;

        await RunAsync("FLUSHALL");
        var stopped = ImportAsync(1, "valkey-json reads the path of this JSON.SET otherwise", source.Url, "--follow");
        await AcknowledgedAsync(source, stopped);
        await source.RunAsync("JSON.SET {followed}j $.old.* 1");
        await stopped;

        await RunAsync("FLUSHALL");
        await ImportAsync(0, "", source.Url, "--scan");
        Contents.AssertEqual(await ContentsAsync(source.Port), await ContentsAsync());
    }

    [Fact]
    public async Task An_export_to_a_file_and_a_live_one_leave_the_peer_equal()
    {
        using var target = await StartAsync();
        Assert.Empty(await EveryWrite.RunAsync(Port, 0, "copied", EveryWrite.OnJson));
        using (await LiveExportTests.FollowAsync(Port, target))
        {
            Assert.Empty(await EveryWrite.RunAsync(Port, 0, "followed", EveryWrite.OnJson));
            var generator = new JsonCommandGenerator(new Random(2), protocol: 2, longest: 4000);
            for (int round = 0; round < 100; round++)
            {
                // No later write hides a difference in the copies.
                await RunAsync([
                    .. Enumerable.Range(0, 20).Select(_ => string.Join(' ', generator.Next().Command)),
                    .. JsonCommandGenerator.Keys.Select(key => $"COPY {key} {key}:{round}")]);
            }

            await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, target));
        }

        string[] expected = await ContentsAsync();
        Contents.AssertEqual(expected, await ContentsAsync(target.Port));
        await ExportAsync("valkey-9");
        using var loaded = await StartAsync(Exported);
        Contents.AssertEqual(expected, await ContentsAsync(loaded.Port));
    }

    private static string[] OfPeer =>
        [.. EveryWrite.OnJson.Where(command => !command.StartsWith("JSON.NUMPOWBY", StringComparison.Ordinal))];

    private static Task<RedisServer> StartAsync(string? file = null) => RedisServer.StartAsync("valkey-9", file, "--loadmodule",
        Environment.GetEnvironmentVariable("CLUSTER_JSON_MODULE") ?? throw new InvalidOperationException("set CLUSTER_JSON_MODULE"));

    /// <summary>The peer has other words for errors, simple strings for types, and no fraction in a whole result.</summary>
    private static string Normal(string reply) =>
        reply[0] == '-' ? "-" : Regex.Replace(reply, @"(?<=^|\|)(\$\d+\||\+)|(?<=\d)\.0\b", "");

    /// <summary>Where the peer is known to differ from RedisJSON. Null for any other command.</summary>
    private static string? DifferenceOf(string[] command, ModelPath path, string expected, string actual) => command switch
    {
        ["JSON.RESP", ..] when expected.Contains('{') => "RESP puts each member into an array",
        _ when expected == "-" && path.HasMissed => "a step that finds nothing is an error",
        ["JSON.SET" or "JSON.MERGE", ..] when path is { Matches: [], Parent: null } && actual is "-" or "$-1" => "setting no match is OK",
        ["JSON.DEL" or "JSON.FORGET", ..] when expected == actual
            && path.Matches.Exists(match => match.Parent is { Parent: null, Children: [] }) => "an emptied document keeps its key",
        ["JSON.NUMMULTBY", ..] when expected.Replace("-0", "0") == actual.Replace("-0", "0") => "the integer 0 has a sign",
        ["JSON.ARRINSERT", ..] when actual == "-" && expected.Contains(":2") => "an empty array has every index",
        ["JSON.ARRINDEX", ..] when path.Matches.Exists(array => int.Parse(command[4]) >= array.Children.Count) || command[4][0] == '-'
            || command[5][0] == '-' => "ARRINDEX treats bounds outside the array otherwise",
        ["JSON.ARRTRIM", _, _, ['-', ..], _] or ["JSON.ARRTRIM", .., ['-', ..]] => "ARRTRIM does not count from the end",
        ["JSON.CLEAR", ..] when path.Matches.Exists(match => match.Kind is "string" or "boolean") => "CLEAR resets strings and booleans",
        ["JSON.OBJKEYS", ..] when expected == actual.Replace("$-1", "*0") => "OBJKEYS has no nil",
        ["JSON.MERGE", _, _, var patch] when path.Matches is [] && patch.Contains(":null") => "a new member loses the nulls of its patch",
        ["JSON.SET" or "JSON.MERGE", ..] when path is { Parent: null, HasMissed: true, LastName: not null } => "any path adds members",
        _ when path.Matches.Distinct().Count() < path.Matches.Count => "a value that is matched twice counts once",
        _ when path.HasMissed && Regex.IsMatch(path.Text, @",-?\d\].") => "a union ends at its first miss",
        _ when path.HasMissed && path.Text.Contains("[?(@>") => "a filter also tests a scalar itself",
        ["JSON.TYPE" or "JSON.OBJLEN" or "JSON.OBJKEYS" or "JSON.ARRLEN" or "JSON.STRLEN", ..]
            when path.IsLegacy && (path.HasMissed || path.Matches.Count > 1) && path.Parent is null => "a legacy read takes another match",
        _ => null,
    };
}
