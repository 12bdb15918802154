using System.Security.Cryptography;
using Cluster.Server.Resources;

namespace Cluster.Server.Start;

/// <summary>The value of --authority: a file with certificates and perhaps their key, or a <see cref="KeepFolder"/>.</summary>
internal static class OwnAuthority
{
    /// <summary>In place of a path, it asks for an authority that the node makes.</summary>
    public const string New = "new";

    /// <param name="origin">The option or the key that has named the path.</param>
    /// <param name="retired">Fingerprints. A folder keep from the middle of a rotation has the next authority beside such a one.</param>
    /// <exception cref="NodeRefusedException">It is no authority, or only a retired one.</exception>
    public static NodeAuthority Read(string path, string origin = "--authority", string[]? retired = null)
    {
        try
        {
            string pem = TextOf(path);
            var first = NodeAuthority.Parse(pem);
            if (retired?.Contains(first.Fingerprints[0]) != true) return first;
            return new NodeAuthority(pem, pem).Besides(retired) ?? throw new NodeRefusedException(
                $"{origin} {path}: the cluster had retired this authority in a rotation, so its clients no longer trust it, and others may "
                + $"have its key. Take a copy of keep from after the rotation. Or make a new authority with --authority {New}, "
                + "and give every client its file");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new NodeRefusedException($"{origin} {path}: {e.Message}");
        }
    }

    /// <param name="isNew">No cluster has it yet, so strict clients must accept it too.</param>
    /// <exception cref="NodeRefusedException">Clients would refuse its certificate for those hosts.</exception>
    public static void Try(NodeAuthority authority, IEnumerable<string> hosts, string origin, bool isNew)
    {
        try
        {
            if (isNew) authority.TryStrictly(hosts, DateTimeOffset.UtcNow);
            else authority.Try(hosts, DateTimeOffset.UtcNow);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new NodeRefusedException($"{origin}: {e.Message}");
        }
    }

    private static string TextOf(string path)
    {
        if (!Directory.Exists(path)) return File.ReadAllText(path);
        var keep = new KeepFolder(path);
        string key = File.Exists(keep.AuthorityKeyFile) ? File.ReadAllText(keep.AuthorityKeyFile) : "";
        return $"{File.ReadAllText(keep.AuthorityFile)}\n{key}";
    }
}
