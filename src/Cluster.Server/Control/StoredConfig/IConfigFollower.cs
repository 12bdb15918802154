namespace Cluster.Server.Control.StoredConfig;

/// <summary>The port that has to act when the cluster's users or settings change.</summary>
internal interface IConfigFollower
{
    /// <summary>Closes the connections that the present users and secrets no longer allow. Any thread.</summary>
    void CloseRevoked();

    /// <summary>Puts the values of <see cref="SharedDocument.Settings"/> into force. One caller at a time.</summary>
    void Apply(IReadOnlyDictionary<string, string> settings);
}
