namespace Cluster.Scenarios.Harness;

internal static class Certificates
{
    /// <summary>Makes secret, authority.pem and node.pem with the script of the example. A second call renews node.pem.</summary>
    public static void Issue(string folder, int days)
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root!.FullName, "Cluster.sln"))) root = root.Parent;
        Shell.Run("env", $"DAYS={days}", Path.Combine(root.FullName, "hocon", "three-nodes-tls", "make-secrets"), folder);
    }

    /// <summary>The -D definition for seed nodes that speak TLS.</summary>
    public static string SeedNodes(params int[] ports) =>
        $"akka.cluster.seed-nodes=[{string.Join(", ", ports.Select(port => $"\"akka.ssl.tcp://cluster@127.0.0.1:{port}\""))}]";
}
