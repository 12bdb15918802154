using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>Each node refuses those who are no users or no members any more, and keeps a limited user within its rights.</summary>
internal static class AccessCheck
{
    private static readonly string[] OwnRequests = ["GET /api/sqlite/shop", "GET /api/buckets/shop"];

    private static readonly string[] OthersRequests =
    [
        "GET /api/status", "GET /metrics", "GET /api/sqlite/other", "GET /api/buckets/other", "GET /api/feeds/orders?until=now",
        "DELETE /api/buckets/other", "DELETE /api/sqlite/other", "POST /api/slots/other?kind=edits", "POST /api/archive/snapshot",
    ];

    public static async Task RunAsync(World world)
    {
        var administrator = world.Administrator;
        foreach (var node in world.Fleet.Members)
        {
            foreach (string request in OwnRequests.Concat(OthersRequests))
                await ExpectAsync(world, node, request, null, HttpStatusCode.Unauthorized);
            foreach (string request in OwnRequests) await ExpectAsync(world, node, request, "shop:guessed", HttpStatusCode.Unauthorized);
            foreach (string request in OthersRequests)
                await ExpectAsync(world, node, request, $"shop:{Fleet.ShopPassword}", HttpStatusCode.Forbidden);
            using var client = await administrator.DialAsync(node);
            Expect(world, "a stranger", "NOAUTH", (await client.CallAsync("GET", "probe")).Text);
            await client.SignInAsync("shop", Fleet.ShopPassword);
            Expect(world, "the limited user", "NOPERM", (await client.CallAsync("ACL", "LIST")).ToString());
        }

        await ExpectFileUserAsync(world);
        while (world.Fleet.RetiredSecrets.TryDequeue(out var retired))
        {
            using var client = await administrator.DialAsync(world.Fleet.Any());
            bool isSignedIn = (await client.CallAsync("AUTH", "(secret)", retired.Secret)).IsOk;
            bool isAdvised = (await world.Fleet.StatusAsync()).Warnings.Contains("`cluster rotate secret`", StringComparison.Ordinal);
            if (isSignedIn && !isAdvised)
                world.Report.Found("access", $"the folder of the forgotten node {retired.Node} still signs in, and status does not say so");
        }

        while (world.Fleet.RotatedKeys.TryDequeue(out var old))
        {
            if (old.Kind == "secret") await ExpectNoAccessAsync(world, old);
            if (old.Kind == "authority") ExpectNoTrust(world, old);
            if (old.Kind == "credentials") ExpectNewCredentials(world);
            else await ExpectNoJoinAsync(world, old);
        }
    }

    /// <summary>A change may take a moment to reach all nodes.</summary>
    public static async Task ExpectFileUserAsync(World world)
    {
        var user = world.Fleet.FileUser;
        foreach (var node in world.Fleet.Members)
        {
            string? wrong = await Limited.WaitAsync(Limited.Pause, async () =>
            {
                using var client = await world.Administrator.DialAsync(node);
                foreach (string former in user.FormerPasswords)
                    if ((await client.CallAsync("AUTH", FileUser.Name, former)).IsOk) return $"the former password {former} signs in";
                return await client.CallAsync("AUTH", FileUser.Name, user.Password) is { IsOk: false } reply ? $"it gets {reply}" : null;
            });
            if (wrong is not null)
                world.Report.Found("access", $"{FileUser.Name} has the password {user.Password}, but at {node.Name} {wrong}");
        }
    }

    private static async Task ExpectNoAccessAsync(World world, OldKeys old)
    {
        foreach (var node in world.Fleet.Members)
        {
            using var client = await world.Administrator.DialAsync(node);
            Expect(world, "the old secret", "WRONGPASS", (await client.CallAsync("AUTH", "(secret)", old.Secret)).ToString());
            await ExpectAsync(world, node, OwnRequests[0], $":{old.Secret}", HttpStatusCode.Unauthorized);
        }
    }

    private static async Task ExpectNoJoinAsync(World world, OldKeys old)
    {
        var laptop = world.Site.Laptop;
        string[] line = [world.Fleet.Program, "start", "--listen", laptop.Name, "--join", old.Token, "--data", "joining", "--with-parent"];
        Expect(world, "a token from before", "no node of the token has admitted this one", (await laptop.RunAsync(line)).Text);
    }

    private static void ExpectNoTrust(World world, OldKeys old)
    {
        using var certificate = X509Certificate2.CreateFromPem(old.Certificate);
        using var chain = new X509Chain { ChainPolicy = Trust.Of(world.Site.Authority).CertificateChainPolicy! };
        if (chain.Build(certificate)) world.Report.Found("access", "the clients' file still vouches for a certificate from before");
    }

    /// <summary>The archive of a life is a folder, so no request shows them.</summary>
    private static void ExpectNewCredentials(World world)
    {
        string given = File.ReadAllText(Path.Combine(world.Site.Keep, "store.conf"));
        string secretKey = Regex.Match(given, @"secret-key = (\w+)").Groups[1].Value;
        foreach (var node in world.Fleet.Members)
            Expect(world, $"the file of {node.Name}", secretKey, File.ReadAllText(Path.Combine(node.Data, "start", "credentials.json")));
    }

    private static async Task ExpectAsync(World world, NodeMachine node, string request, string? credentials, HttpStatusCode refusal)
    {
        using var reply = await world.Administrator.SendAsync(node, request, credentials);
        if (reply.StatusCode != refusal)
            world.Report.Found("access", $"{credentials ?? "a stranger"} must get {refusal} for {request}, and gets {reply.StatusCode}");
    }

    private static void Expect(World world, string who, string error, string reply)
    {
        if (!reply.Contains(error, StringComparison.Ordinal)) world.Report.Found("access", $"{who} must get {error}, and gets: {reply}");
    }
}
