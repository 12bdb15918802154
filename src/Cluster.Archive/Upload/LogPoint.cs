namespace Cluster.Archive.Upload;

/// <summary>Identifies a log prefix: equal points mean equal histories.</summary>
/// <param name="Lsn">The last record; 0 for the empty prefix.</param>
/// <param name="Digest">The shard's rolling digest after it.</param>
/// <param name="Term">That record's term.</param>
internal readonly record struct LogPoint(Lsn Lsn, ulong Digest, Term Term);
