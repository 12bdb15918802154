using System.IO.Enumeration;
using System.Text.RegularExpressions;
using Cluster.Platform;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Replication;
using Cluster.Sqlite.Stores;

namespace Cluster.Sqlite.Daemon.Configuration;

/// <summary>A `dir` entry. The path and the replica of <paramref name="Root"/> are the parents of those of its databases.</summary>
/// <param name="RestoresAll">The databases that have a replica belong to it too, also those that were deleted on purpose.</param>
internal sealed partial record FolderConfig(DatabaseConfig Root, Regex Pattern, bool Recursive, bool Watch, bool RestoresAll)
{
    /// <summary>Reads a shell pattern with *, ?, [a-z] and backslash escapes. Null if it is malformed.</summary>
    public static Regex? ParsePattern(string glob)
    {
        if (glob.Contains('/')) return null;
        string pattern = GlobToken().Replace(glob, token => token.Value switch
        {
            "*" => ".*",
            "?" => ".",
            ['[', '!', .. var rest] => "[^" + rest,
            ['[', ..] => token.Value,
            var literal => Regex.Escape(literal[^1..]),
        });
        try
        {
            return new Regex($@"^{pattern}\z", RegexOptions.Singleline);
        }
        catch (RegexParseException)
        {
            return null;
        }
    }

    public static bool IsDatabase(string path)
    {
        try
        {
            return new FileInfo(path) is { Exists: true, Length: > 0 } && SqliteConnection.IsDatabase(path);
        }
        catch (SqliteException)
        {
            // A file that cannot be opened counts, so that its replicator reports the cause.
            return File.Exists(path);
        }
    }

    /// <summary>The files whose names match, sorted.</summary>
    public IEnumerable<string> Candidates()
    {
        if (!Directory.Exists(Root.Path)) return [];
        var options = new EnumerationOptions { RecurseSubdirectories = Recursive, AttributesToSkip = FileAttributes.None };
        return new FileSystemEnumerable<string>(Root.Path, static (ref entry) => entry.ToFullPath(), options)
        {
            ShouldIncludePredicate = (ref entry) => !entry.IsDirectory && Matches(entry.FileName) && !IsAlias(ref entry),
            ShouldRecursePredicate = static (ref entry) =>
                !(entry.IsHidden && entry.FileName.EndsWith("-replicate")) && !entry.Attributes.HasFlag(FileAttributes.ReparsePoint),
        }.Order(StringComparer.Ordinal);
    }

    /// <summary>The databases that have a replica, whether or not their files exist.</summary>
    public async Task<IEnumerable<DatabaseConfig>> FindReplicatedAsync(CancellationToken cancellation) =>
        (await ReplicaSearch.FindAsync(Root.Replica, cancellation).ConfigureAwait(false))
        .Select(relative => Path.GetFullPath(Path.Join(Root.Path, relative))).Where(Covers).Select(DatabaseAt);

    public bool Covers(string path) => Matches(Path.GetFileName(path))
        && (Recursive ? path.StartsWith(Path.GetFullPath(Root.Path + '/'), FileNames.Comparison)
            : FileNames.Comparer.Equals(Path.GetDirectoryName(path), Root.Path));

    public DatabaseConfig DatabaseAt(string path)
    {
        string relative = Path.GetRelativePath(Root.Path, path);
        var options = Root.Options with { MetaPath = null };
        if (Root.Options.MetaPath is { } meta) options = options with { MetaPath = options.MetaPathOf(Path.Join(meta, relative)) };
        return new DatabaseConfig(path, Root.Replica.Below(relative), options);
    }

    /// <summary>A link to another database of this folder. Two replicators of one file keep its WAL from restarting.</summary>
    private bool IsAlias(ref FileSystemEntry entry) => entry.ToFileSystemInfo().LinkTarget is { } target
        && Covers(Path.GetFullPath(target, entry.Directory.ToString()));

    /// <summary>SQLite's side files are never opened: closing a -shm file would drop this process's locks on it.</summary>
    private bool Matches(ReadOnlySpan<char> name) =>
        !name.EndsWith("-shm") && !name.EndsWith("-wal") && !name.EndsWith("-journal") && Pattern.IsMatch(name)
        && !PendingFile.IsTemporary(name);

    [GeneratedRegex(@"\[[^\]]+\]|\\.|.")]
    private static partial Regex GlobToken();
}
