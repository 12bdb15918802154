using System.Security.Cryptography;
using Cluster.Server.Resources;
using Cluster.Storage;

namespace Cluster.Node.Start;

/// <summary>What the operator keeps off the nodes. With it and the archive, a lost cluster comes back for its clients.</summary>
internal sealed class KeepFolder(string path)
{
    public string Folder => path;

    public string ArchiveKeyFile => Path.Combine(path, "archive.key");

    /// <summary>Clients get this one, so it never has a key.</summary>
    public string AuthorityFile => Path.Combine(path, "authority.pem");

    public string AuthorityKeyFile => Path.Combine(path, "authority.key");

    public string PasswordFileOf(string user) => Path.Combine(path, $"{user}.password");

    /// <summary>The files may be another cluster's, and the only copy of its key.</summary>
    /// <exception cref="NodeRefusedException">They have nothing in common with that authority.</exception>
    public void RefuseOther(NodeAuthority authority)
    {
        try
        {
            if (!File.Exists(AuthorityFile)) return;
            if (new NodeAuthority(File.ReadAllText(AuthorityFile), key: null).Fingerprints.Intersect(authority.Fingerprints).Any()) return;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new NodeRefusedException($"{AuthorityFile}: {e.Message}");
        }

        throw new NodeRefusedException($"{AuthorityFile} is of another cluster, or from before a rotation, and is not replaced. "
            + "Move it away with its authority.key, or name another folder with --keep, and repeat this command");
    }

    /// <summary>The key's file has the key of the first certificate at every moment, if it had that before.</summary>
    /// <exception cref="NodeRefusedException">A file cannot be written.</exception>
    public void Write(NodeAuthority authority)
    {
        try
        {
            bool hadKey = File.Exists(AuthorityKeyFile);
            string full = Path.GetFullPath(AuthorityKeyFile);
            if (authority.Key is { } key) StartFolder.Write(full, hadKey ? key + "\n" + File.ReadAllText(full) : key);
            StartFolder.Write(Path.GetFullPath(AuthorityFile), authority.Certificates);
            if (authority.Key is not null) StartFolder.Write(full, authority.Key);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException)
        {
            throw new NodeRefusedException($"{path} cannot be written: {e.Message}");
        }
    }
}
