using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Verbs.RedisKeys;

[Trait("Tier", "2")]
public sealed class KeyRestoreTests
{
    [Fact]
    public async Task A_restore_overwrites_only_on_request_and_revives_nothing_that_has_expired()
    {
        using var node = await ArchivingNode.StartAsync();
        await node.RunAsync(
            "SET lost 1", "SET same 1", "HSET newer f old", "SET lock mine PX 5000", "HSETEX tokens PX 5000 FIELDS 1 f v",
            "SET session 1 EX 3600", $"SET large {new string('x', 300_000)}");
        string moment = await node.MomentAsync();
        string sessionEnd = await node.RunAsync("PEXPIRETIME session");
        await node.RunAsync("DEL lost session large", "HSET newer f new");
        await Poll.UntilAsync("the lock has expired", async () => await node.RunAsync("EXISTS lock tokens") == "0" ? null : "not yet");
        string[] restore = ["--time", moment, "--keys", "*"];
        string[] untouched = await Contents.OfAsync([node.Port]);

        string listed = await node.ExpectAsync(1, "restore", [.. restore, "--dry-run", "--json"]);
        Assert.Equal(
            [
                "different key newer", "equal key same", "expired key lock", "expired key tokens", "missing key large", "missing key lost",
                "missing key session",
            ],
            ArchivingNode.ItemsIn(listed).Order(StringComparer.Ordinal));
        Assert.Matches(@"different +key newer: it has another value\n.*nothing was changed", await node.ExpectAsync(1, "restore", restore));
        await node.ExpectAsync(0, "restore", [.. restore, "--replace", "--dry-run"]);
        Contents.AssertEqual(untouched, await Contents.OfAsync([node.Port]));

        Assert.Matches(@"key newer.*\n3 keys were written", await node.ExpectAsync(0, "restore", [.. restore, "--only-missing"]));
        Assert.Equal("new", await node.RunAsync("HGET newer f"));
        Assert.Equal(sessionEnd, await node.RunAsync("PEXPIRETIME session"));
        Assert.Equal(("300000", "-1"), (await node.RunAsync("STRLEN large"), await node.RunAsync("TTL large")));

        await node.ExpectAsync(0, "restore", "--time", moment, "--keys", "new*", "--as", "old:");
        Assert.Equal(("old", "new"), (await node.RunAsync("HGET old:newer f"), await node.RunAsync("HGET newer f")));

        Assert.Contains("1 keys were written", await node.ExpectAsync(0, "restore", [.. restore, "--replace"]), StringComparison.Ordinal);
        Assert.Equal(("old", "6"), (await node.RunAsync("HGET newer f"), await node.RunAsync("DBSIZE")));

        await node.ExpectAsync(0, "restore", "--time", moment, "--keys", "lock", "--keep-expired");
        Assert.Equal("-1", await node.RunAsync("TTL lock"));
    }
}
