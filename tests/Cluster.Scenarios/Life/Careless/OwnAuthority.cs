using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>An issuing CA below a company's root, as openssl makes it.</summary>
internal static class OwnAuthority
{
    /// <param name="folder">A new one, for the work.</param>
    /// <param name="flaw">sha-1, not-critical, keyless, or any other word for none.</param>
    /// <returns>The content of a file for --authority.</returns>
    public static string Make(string folder, string flaw)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllText($"{folder}/empty.cnf", "[req]\ndistinguished_name=none\n[none]\n");
        Issue("root", "critical,CA:TRUE");
        string[] signing = ["-CA", $"{folder}/root.pem", "-CAkey", $"{folder}/root.key", flaw == "sha-1" ? "-sha1" : "-sha256"];
        Issue("issuing", flaw == "not-critical" ? "CA:TRUE" : "critical,CA:TRUE", signing);
        string[] parts = flaw == "keyless" ? ["issuing.pem", "root.pem"] : ["issuing.pem", "root.pem", "issuing.key"];
        return string.Concat(parts.Select(part => File.ReadAllText($"{folder}/{part}")));

        void Issue(string name, string constraints, params string[] options) => Shell.Run("openssl",
        [
            "req", "-config", $"{folder}/empty.cnf", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            "-keyout", $"{folder}/{name}.key", "-out", $"{folder}/{name}.pem", "-days", "3650",
            "-subj", $"/CN={name} {Path.GetFileName(folder)}", "-addext", $"basicConstraints={constraints}",
            "-addext", "keyUsage=critical,keyCertSign,cRLSign", .. options,
        ]);
    }
}
