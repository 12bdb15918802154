namespace Cluster.Server.Control.Archiving;

/// <summary>Checks, tries and stores one setting of the cluster, as CONFIG SET does.</summary>
/// <exception cref="Http.Serving.RequestRefusedException">It was refused, or its outcome is unknown.</exception>
internal delegate Task SettingCommit(string key, string value);

/// <param name="Recipient">The public half of the new key.</param>
/// <param name="Answer">The decrypted challenge of the last reply.</param>
/// <param name="Others">The recipients that stay beside it.</param>
internal sealed record ArchiveKeyRequest(string Recipient, string? Answer = null, string[]? Others = null);

/// <param name="Challenge">An age file for that recipient, in Base64. Absent once the recipient is stored.</param>
internal sealed record ArchiveKeyDocument(string? Challenge = null);

/// <param name="SecretKey">With the access key: credentials for the new store. The default is the present ones.</param>
internal sealed record ArchiveMoveRequest(string To, string? AccessKey = null, string? SecretKey = null)
{
    public override string ToString() => To;
}

/// <summary>The state of a move after one step. The caller repeats its request until the stage is done.</summary>
/// <param name="Stage">copying, waiting, restart or done.</param>
/// <param name="From">Absent if there was nothing to move.</param>
/// <param name="Detail">What is left to copy, or what the move waits for.</param>
/// <param name="Nodes">Those that the caller must restart.</param>
internal sealed record ArchiveMoveDocument(string Stage, Guid Cluster, string? From = null, string? Detail = null, string[]? Nodes = null)
{
    public const string Copying = "copying", Waiting = "waiting", Restart = "restart", Done = "done";
}
