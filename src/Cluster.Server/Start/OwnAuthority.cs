using System.Security.Cryptography;
using Cluster.Server.Resources;

namespace Cluster.Server.Start;

/// <summary>The value of --authority: a file with certificates and perhaps their key, or a <see cref="KeepFolder"/>.</summary>
internal static class OwnAuthority
{
    /// <param name="origin">The option or the key that has named the path.</param>
    /// <exception cref="NodeRefusedException">It is no authority.</exception>
    public static NodeAuthority Read(string path, string origin = "--authority")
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
            throw new NodeRefusedException($"{origin} {path}: {e.Message}");
        }
    }
}
