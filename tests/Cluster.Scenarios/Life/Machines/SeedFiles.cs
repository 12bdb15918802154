using Cluster.TestSupport;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>The files with which a machine founds or joins a cluster by seed nodes: those of hocon/three-nodes, and the secrets.</summary>
internal static class SeedFiles
{
    private const int ShippedNodes = 3, RemotingPort = 4053;

    /// <summary>Once, on the laptop. That also fills the operator's folder keep.</summary>
    public static async Task MakeSecretsAsync(Site site, string program)
    {
        var printed = await site.Laptop.RunAsync([program, "secrets", "--keep", site.Keep]);
        if (printed.Code != 0) throw new InvalidOperationException($"`cluster secrets` ends with code {printed.Code}: {printed.Text}");
    }

    /// <summary>The secrets are those of the founding, even if they have been rotated since. Returns the options of the start.</summary>
    public static string[] Install(Site site, NodeMachine server, IEnumerable<NodeMachine> seeds)
    {
        string folder = Path.Combine(server.Machine.Home, "etc");
        Copy(Repository.Path("hocon", "three-nodes"), folder);
        Copy(Path.Combine(site.Laptop.Home, "secrets"), Path.Combine(folder, "secrets"));
        var addresses = seeds.Select(seed => $"\"akka.ssl.tcp://cluster@{seed.Name}:{RemotingPort}\"");
        string file = Path.Combine(folder, $"{server.Name}.conf");
        File.WriteAllText(file, $$"""
            include required("node-{{(server.Place % ShippedNodes) + 1}}.conf")
            cluster {
              node-name = "{{server.Name}}"
              data-dir = "data"
              secrets-dir = "{{folder}}/secrets"
              archive.url = "{{site.Archive}}"
              resp.port = {{Administrator.RespPort}}
              http.port = {{Administrator.HttpPort}}
            }
            akka.remote.dot-netty.tcp { hostname = "{{server.Name}}", port = {{RemotingPort}} }
            akka.cluster.seed-nodes = [{{string.Join(", ", addresses)}}]
            """);
        return ["--config", file];
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string file in Directory.GetFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)), overwrite: true);
    }
}
