using System.Security.Cryptography;
using System.Text;
using Cluster.ObjectStores.Age;
using Cluster.Platform.Files;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;

namespace Cluster.Server.Start;

/// <summary>What the operator keeps off the nodes. With it and the archive, a lost cluster comes back for its clients.</summary>
internal sealed class KeepFolder(string path)
{
    public const string Administrator = "admin", Scraper = "prometheus", RecipientsKey = "cluster.archive.recipients";

    public string Folder => path;

    public string ArchiveKeyFile => Path.Combine(path, "archive.key");

    /// <summary>Clients get this one, so it never has a key.</summary>
    public string AuthorityFile => Path.Combine(path, "authority.pem");

    public string AuthorityKeyFile => Path.Combine(path, "authority.key");

    public string PasswordFileOf(string user) => Path.Combine(path, $"{user}.password");

    public bool HasAuthority => File.Exists(AuthorityKeyFile) && File.Exists(AuthorityFile);

    /// <summary>
    /// Makes the passwords and the archive's key, unless they are here. Returns the settings of a new cluster that go with them, which
    /// hold nothing secret. The archive gets a key also while there is none, so that one that is added later is encrypted too.
    /// </summary>
    public Dictionary<string, string> FirstSettings(bool needsArchiveKey)
    {
        string[] users = ["user default off", UserLine(Administrator, "~* &* +@all"), UserLine(Scraper, "http:metrics")];
        var first = new Dictionary<string, string> { [ClientSettings.FirstUsersKey] = Definition.ListOf(users) };
        if (needsArchiveKey) first[RecipientsKey] = Definition.ListOf([$"{ArchiveKey().Recipient}"]);
        return first;
    }

    /// <summary>Makes the user's password, unless it is here.</summary>
    public string UserLine(string name, string rules)
    {
        string password = StartFolder.ReadOrCreate(PasswordFileOf(name), SecretFile.NewSecret);
        return $"user {name} on #{UserRules.HashOf(Encoding.UTF8.GetBytes(password))} {rules}";
    }

    /// <summary>The files may be another cluster's, even one under the same root.</summary>
    /// <exception cref="NodeRefusedException">They have nothing in common with that authority.</exception>
    public void RefuseOther(NodeAuthority authority)
    {
        try
        {
            var kept = Read();
            bool isSame = kept.Key is not null && authority.Key is not null
                ? kept.SharesKeyWith(authority)
                : !File.Exists(AuthorityFile) || kept.Fingerprints.Intersect(authority.Fingerprints).Any();
            if (isSame) return;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new NodeRefusedException($"{AuthorityFile}: {e.Message}");
        }

        throw new NodeRefusedException($"{AuthorityFile} is of another cluster, or from before a rotation, and is not replaced. "
            + "Move it away with its authority.key, or name another folder with --keep, and repeat this command");
    }

    /// <summary>
    /// A restored cluster does not know its authority, but it knows the other secrets of its folder. An operator may have changed either of
    /// them by hand, so only a folder in which both differ counts as another's (M65).
    /// </summary>
    /// <exception cref="NodeRefusedException">It is another cluster's, or cannot be read.</exception>
    public void RefuseUnlessOf(SharedDocument restored)
    {
        if (!File.Exists(ArchiveKeyFile) || !File.Exists(PasswordFileOf(Administrator))) return;
        try
        {
            string hash = UserRules.HashOf(Encoding.UTF8.GetBytes(TextFile.Read(PasswordFileOf(Administrator)).Trim()));
            if (restored.Users.Values.Any(line => line.Contains(hash, StringComparison.Ordinal))) return;
            string recipients = restored.Config?.Values.GetValueOrDefault(RecipientsKey) ?? "";
            var keys = AgeKeyFile.ParseIdentities(TextFile.Read(ArchiveKeyFile));
            if (keys.Any(key => recipients.Contains($"{key.Recipient}", StringComparison.Ordinal))) return;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or AgeException)
        {
            throw new NodeRefusedException($"--authority {path}: {e.Message}");
        }

        throw new NodeRefusedException($"--authority {path}: that is the keep of another cluster, because neither its archive.key nor its "
            + "admin.password is this one's. Name this cluster's folder. To use that authority all the same, copy authority.pem and "
            + "authority.key into a folder of their own");
    }

    /// <summary>Whether the files have all certificates and keys of that authority.</summary>
    /// <exception cref="NodeRefusedException">They cannot be read.</exception>
    public bool Has(NodeAuthority authority)
    {
        try
        {
            return File.Exists(AuthorityFile) && Read().Includes(authority);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new NodeRefusedException($"{AuthorityFile}: {e.Message}");
        }
    }

    /// <summary>Writes and deletes a file in the folder, or where the folder would be created.</summary>
    /// <exception cref="NodeRefusedException">That fails.</exception>
    public void TryWrite()
    {
        string existing = Path.GetFullPath(path);
        while (!Path.Exists(existing) && Path.GetDirectoryName(existing) is { } parent) existing = parent;
        try
        {
            File.Create(Path.Combine(existing, $".trial-{Guid.NewGuid():N}"), 1, FileOptions.DeleteOnClose).Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NodeRefusedException($"{path} cannot be written: {e.Message}");
        }
    }

    /// <summary>
    /// The key's file has the key of the first certificate at every moment, if it had that before. An unrelated authority is set aside,
    /// because this may be the only copy of its key.
    /// </summary>
    /// <exception cref="NodeRefusedException">A file cannot be written.</exception>
    public void Write(NodeAuthority authority)
    {
        try
        {
            var (kept, full) = (Read(), Path.GetFullPath(AuthorityKeyFile));
            if (kept.Key is not null && authority.Key is not null && !kept.SharesKeyWith(authority)) SetAside(kept);
            if (authority.Key is { } key) StartFolder.Write(full, kept.Key is null ? key : key + "\n" + kept.Key);
            StartFolder.Write(Path.GetFullPath(AuthorityFile), authority.Certificates);
            if (authority.Key is not null) StartFolder.Write(full, authority.Key);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException)
        {
            throw new NodeRefusedException($"{path} cannot be written: {e.Message}");
        }
    }

    /// <summary>The newest. Earlier ones follow it in the file.</summary>
    private AgeIdentity ArchiveKey() =>
        AgeKeyFile.ParseIdentities(StartFolder.ReadOrCreate(ArchiveKeyFile, () => AgeIdentity.Generate().ToSecretText()))[0];

    private NodeAuthority Read() => new(
        File.Exists(AuthorityFile) ? File.ReadAllText(AuthorityFile) : "",
        File.Exists(AuthorityKeyFile) ? File.ReadAllText(AuthorityKeyFile) : null);

    /// <summary>Into one file, as --authority takes it.</summary>
    private void SetAside(NodeAuthority earlier)
    {
        string name = $"earlier-authority-{RandomNumberGenerator.GetHexString(8, lowercase: true)}.key";
        StartFolder.Write(Path.GetFullPath(Path.Combine(path, name)), $"{earlier.Certificates}\n{earlier.Key}");
    }
}
