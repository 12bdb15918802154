using System.Text;
using Cluster.Storage.State;

namespace Cluster.Storage.Log.Sharing;

/// <summary>
/// Names the files that the shared WAL must have, so that the loss of one is noticed. It is never deleted. Any thread.
/// Invariant: a file is named durably after its own name is durable and before its first round, and until before its deletion.
/// So a crash leaves at most a file that is not named, and no shard needs that one.
/// </summary>
internal sealed class SharedMarker
{
    public const string FileName = "marker" + SharedWal.Suffix;

    private const ulong Magic = 0x314B52414D574C43; // "CLWMARK1"
    private const ushort Version = 1;

    private readonly Lock _gate = new();
    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);
    private readonly string _folder, _path;

    /// <summary>Blocks.</summary>
    public SharedMarker(IFileLayer files, string folder)
    {
        (_folder, _path) = (folder, Path.Combine(folder, FileName));
        if (files.FolderExists(folder))
            _names.UnionWith(files.ListFiles(folder).Where(static name => name.EndsWith(SharedWal.Suffix, StringComparison.Ordinal)));
        Damage = _names.Remove(FileName) ? ReadNames(files) : $"{_path} is missing";
        Found = [.. _names.Select(name => Path.Combine(_folder, name))];
    }

    /// <summary>The files that were named or present at the start.</summary>
    public string[] Found { get; }

    /// <summary>Why it was unknown at the start which files there must be, or null.</summary>
    public string? Damage { get; }

    /// <summary>Blocks.</summary>
    public void Set(StorageEnvironment environment, string path, bool isNamed)
    {
        lock (_gate)
        {
            _ = isNamed ? _names.Add(Path.GetFileName(path)) : _names.Remove(Path.GetFileName(path));
            var content = Encoding.UTF8.GetBytes(string.Join('\n', _names));
            environment.WithReserve(forState: true, () => StateFile.Write(environment.Files, _path, Magic, Version, content));
        }
    }

    private string? ReadNames(IFileLayer files)
    {
        byte[]? content = null;
        if (StateFile.IsDamaged(() => content = IsEmpty(files) ? [] : StateFile.Read(files, _path, Magic, Version, out _)))
            return $"{_path} is damaged";
        _names.UnionWith(Encoding.UTF8.GetString(content!).Split('\n', StringSplitOptions.RemoveEmptyEntries));
        return null;
    }

    private bool IsEmpty(IFileLayer files)
    {
        using var file = files.Open(_path, FileOpening.Read);
        return file.Length == 0;
    }
}
