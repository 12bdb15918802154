using System.Net;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>Each node refuses those who are no users or no members any more, and keeps a limited user within its rights.</summary>
internal static class AccessCheck
{
    public static async Task RunAsync(World world)
    {
        var administrator = world.Administrator;
        foreach (var node in world.Fleet.Members)
        {
            using var page = await administrator.GetAsync(node, "/api/status", isSignedIn: false);
            if (page.StatusCode != HttpStatusCode.Unauthorized)
                world.Report.Found("access", $"{node.Name} gives a stranger {page.StatusCode}");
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

    private static void Expect(World world, string who, string error, string reply)
    {
        if (!reply.Contains(error, StringComparison.Ordinal)) world.Report.Found("access", $"{who} must get {error}, and gets: {reply}");
    }
}
