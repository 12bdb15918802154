using System.Net;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>Each node refuses those who are no users or no members any more, and keeps a limited user within its rights.</summary>
internal static class AccessCheck
{
    private static readonly string[] OwnPaths = ["/api/sqlite/shop", "/api/buckets/shop"];
    private static readonly string[] OthersPaths =
        ["/api/status", "/api/sqlite/other", "/api/buckets/other", "/api/feeds/orders?until=now"];

    public static async Task RunAsync(World world)
    {
        var administrator = world.Administrator;
        foreach (var node in world.Fleet.Members)
        {
            foreach (string path in OwnPaths.Concat(OthersPaths)) await ExpectAsync(world, node, path, null, HttpStatusCode.Unauthorized);
            foreach (string path in OwnPaths) await ExpectAsync(world, node, path, "shop:guessed", HttpStatusCode.Unauthorized);
            foreach (string path in OthersPaths)
                await ExpectAsync(world, node, path, $"shop:{Fleet.ShopPassword}", HttpStatusCode.Forbidden);
            using var client = await administrator.DialAsync(node);
            Expect(world, "a stranger", "NOAUTH", (await client.CallAsync("GET", "probe")).Text);
            await client.SignInAsync("shop", Fleet.ShopPassword);
            Expect(world, "the limited user", "NOPERM", (await client.CallAsync("ACL", "LIST")).ToString());
        }

        while (world.Fleet.RetiredSecrets.TryDequeue(out var retired))
        {
            using var client = await administrator.DialAsync(world.Fleet.Any());
            bool isSignedIn = (await client.CallAsync("AUTH", "(secret)", retired.Secret)).IsOk;
            bool isTold = world.Fleet.HasPrinted("secret")
                || (await world.Fleet.StatusAsync()).Warnings.Contains("secret", StringComparison.Ordinal);
            if (isSignedIn && !isTold)
                world.Report.Found("access", $"the folder of the forgotten node {retired.Node} still signs in, and nothing has said so");
        }
    }

    private static async Task ExpectAsync(World world, NodeMachine node, string path, string? credentials, HttpStatusCode refusal)
    {
        using var reply = await world.Administrator.GetAsync(node, path, credentials);
        if (reply.StatusCode != refusal)
            world.Report.Found("access", $"{credentials ?? "a stranger"} must get {refusal} for {path}, and gets {reply.StatusCode}");
    }

    private static void Expect(World world, string who, string error, string reply)
    {
        if (!reply.Contains(error, StringComparison.Ordinal)) world.Report.Found("access", $"{who} must get {error}, and gets: {reply}");
    }
}
