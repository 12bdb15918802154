namespace Cluster.Node.Import;

/// <summary>An import or export cannot go on. The message is for the user.</summary>
internal class ImportException(string message) : Exception(message)
{
    /// <summary>Running the same command again does not help.</summary>
    public bool IsFinal { get; init; }

    /// <summary>A name as a message shows it: shortened, and without control characters.</summary>
    public static string Quote(ReadOnlySpan<byte> name)
    {
        const int shownMax = 100;
        var shown = name[..Math.Min(name.Length, shownMax)].ToArray().Select(b => b is >= 32 and < 127 ? $"{(char)b}" : $"\\x{b:x2}");
        return $"'{string.Concat(shown)}{(name.Length > shownMax ? "..." : "")}'";
    }
}

/// <summary>The cluster does not take a key or command of the source, however often that is sent.</summary>
internal sealed class ObstacleException(string cause) : ImportException(cause);

/// <summary>The source's commands cannot bring the copy up to date. Only a new copy can.</summary>
internal sealed class StaleCopyException(string cause) : ImportException(cause);

/// <summary>The source does not take the importer as its replica.</summary>
internal sealed class NoReplicaException(string cause) : ImportException(cause);
