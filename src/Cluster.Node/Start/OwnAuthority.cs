using System.Security.Cryptography;
using Cluster.Server.Resources;

namespace Cluster.Node.Start;

/// <summary>The value of --authority: a file with certificates and perhaps their key, or a <see cref="KeepFolder"/>.</summary>
internal static class OwnAuthority
{
    /// <exception cref="NodeRefusedException">It is no authority.</exception>
    public static NodeAuthority Read(string path)
    {
        try
        {
            if (!Directory.Exists(path)) return NodeAuthority.Parse(File.ReadAllText(path));
            var keep = new KeepFolder(path);
            string key = File.Exists(keep.AuthorityKeyFile) ? File.ReadAllText(keep.AuthorityKeyFile) : "";
            return NodeAuthority.Parse($"{File.ReadAllText(keep.AuthorityFile)}\n{key}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new NodeRefusedException($"--authority {path}: {e.Message}");
        }
    }
}
