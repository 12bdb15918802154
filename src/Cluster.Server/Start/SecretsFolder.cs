using Cluster.Actors.Peers.Security;
using Cluster.Server.Control.Keys;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Start;

/// <summary>What `cluster secrets` makes for the nodes of a new cluster (docs/formats/start-folder.md). Nodes only read it.</summary>
internal sealed class SecretsFolder(string path)
{
    private const string Header = "# Written by `cluster secrets`. A new cluster stores these settings.\n";

    public string Folder => path;

    /// <summary>That file is written last.</summary>
    public bool IsComplete => File.Exists(FirstFile);

    private string FirstFile => Path.Combine(path, "first.conf");

    private string SecretPath => Path.Combine(path, "secret");

    /// <summary>Null if the settings name none.</summary>
    public static SecretsFolder? NamedBy(SettingsReader given) =>
        given.Get(SecretSection.SecretsDir) is [_, ..] folder ? new(Path.GetFullPath(folder)) : null;

    /// <summary>The operator's part is durable first, so no node can have a public key or a hash whose secret half is lost.</summary>
    public void Create(KeepFolder keep, NodeAuthority authority)
    {
        var first = keep.FirstSettings(needsArchiveKey: true);
        keep.Write(authority);
        new KeepFolder(path).Write(authority);
        StartFolder.Write(SecretPath, SecretFile.NewSecret() + "\n");
        StartFolder.Write(FirstFile, Header + Definition.FileOf(first));
    }

    /// <exception cref="NodeRefusedException">A file is missing or invalid.</exception>
    public Content Read()
    {
        string key = SecretSection.SecretsDir.Key;
        try
        {
            string first = File.ReadAllText(FirstFile), secret = File.ReadAllText(SecretPath).Trim();
            if (!new SharedSecrets(secret).AreNeeded) throw new FormatException("there is no secret in it");
            return new(secret, OwnAuthority.Read(path, key), first);
        }
        catch (FormatException e)
        {
            throw new NodeRefusedException($"{key}: {SecretPath}: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NodeRefusedException($"{key}: {e.Message} For a new cluster, run `cluster secrets` once, and copy its folder to "
                + "every node. A node of an existing cluster needs that cluster's folder, or --join TOKEN");
        }
    }

    /// <param name="FirstSettings">The text of a configuration file.</param>
    public sealed record Content(string Secret, NodeAuthority Authority, string FirstSettings);
}
