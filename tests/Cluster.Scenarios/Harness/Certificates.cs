using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.TestSupport;

namespace Cluster.Scenarios.Harness;

internal static class Certificates
{
    /// <summary>Makes secret, authority.pem and node.pem with the script of the example. A second call renews node.pem.</summary>
    public static void Issue(string folder, int days) =>
        Shell.Run("env", $"DAYS={days}", Repository.Path("hocon/three-nodes-tls/make-secrets"), folder);

    /// <summary>Replaces a file with a certificate of the folder's authority that expires soon.</summary>
    public static void IssueExpiring(string folder, string file, TimeSpan validity)
    {
        using var authority = X509Certificate2.CreateFromPemFile($"{folder}/authority.pem", $"{folder}/authority.key");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=cluster.internal", key, HashAlgorithmName.SHA256);
        using var issued = request.Create(authority, authority.NotBefore, DateTimeOffset.UtcNow + validity, [1]);
        File.WriteAllText(file + ".new", $"{issued.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        File.Move(file + ".new", file, overwrite: true);
    }

    /// <summary>The -D definition for seed nodes that speak TLS.</summary>
    public static string SeedNodes(params int[] ports) =>
        $"akka.cluster.seed-nodes=[{string.Join(", ", ports.Select(port => $"\"akka.ssl.tcp://cluster@127.0.0.1:{port}\""))}]";
}
