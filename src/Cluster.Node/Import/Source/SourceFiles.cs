using System.IO.Compression;
using System.Text;
using Cluster.Commands.Execution;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Node.Import.Source;

/// <summary>An RDB file, an append-only file, or those that a manifest lists. They stay open, so that each pass reads the same.</summary>
internal sealed class SourceFiles : IDisposable
{
    private const int ManifestBytesMax = 1 << 20;

    private readonly List<FileStream> _files = [];

    /// <summary>Where the first pass found the last whole command or transaction of each file to end.</summary>
    private readonly Dictionary<FileStream, long> _ends = [];

    private ByteSource? _current;
    private FileStream? _damaged;
    private long _passed;

    public SourceFiles(string path)
    {
        try
        {
            foreach (string name in NamesAt(path))
            {
                _files.Add(new FileStream(name, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0));
                if (!_files[^1].CanSeek) throw new IOException("it is read twice, so it must be a file and not a pipe");
            }

            Bytes = _files.Sum(file => file.Length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            Dispose();
            string hint = path.Contains(':') ? " A server is named as redis://HOST:PORT" : "";
            throw new NodeRefusedException($"cannot read {path}: {e.Message}{hint}");
        }
    }

    public long Bytes { get; }

    /// <summary>The first damage, with its file and offset. Nothing after it is read.</summary>
    public string? Damage { get; private set; }

    /// <summary>The databases of the cluster in which commands run, as bits.</summary>
    public HashSet<int> CommandDatabases { get; } = [];

    public void Read(string activity, KeySink keys, CommandReplay? replay, Inventory found, ImportOptions options)
    {
        (_passed, _current) = (0, null);
        string total = _files.Exists(IsPacked) ? "" : $" of {Bytes >> 20}";
        using var progress = new Timer(
            _ => options.Log.Show($"{activity}: {(_passed + _current?.Offset ?? 0) >> 20}{total} MiB"), null, 250, 250);
        foreach (var file in _files)
        {
            using var unpacked = IsPacked(file) ? new GZipStream(file, CompressionMode.Decompress, leaveOpen: true) : null;
            file.Position = 0;
            var source = _current = new ByteSource(unpacked ?? (Stream)file);
            try
            {
                if (RdbReader.IsAt(source))
                {
                    Snapshot.Read(source, keys, found, options);
                    // In an append-only file, zeros are commands that a crash has lost.
                    if (!file.Name.EndsWith(".aof", StringComparison.Ordinal)) SkipPadding(source);
                }
                else if (source.Peek(1) is not ([] or [(byte)'*' or (byte)'#']) || (Bytes == 0 && _files.Count == 1))
                    throw new DumpFormatException("it is neither an RDB file nor an append-only file");

                if (unpacked is null) ReadCommands(file, source, replay, found, options);
                // GZipStream does not notice a missing end, and only an RDB file has one of its own.
                else if (source.Offset == 0 || !source.Peek(1).IsEmpty)
                    throw new DumpFormatException("it is compressed, and not just an RDB file: unpack it with gunzip");
            }
            catch (Exception e) when (e is DumpFormatException or EndOfStreamException or CommandLimitException or InvalidDataException
                || (e is ObstacleException && replay is null))
            {
                keys.Abandon();
                Damage ??= $"{file.Name} cannot be read at offset {source.Offset}: " + e switch
                {
                    EndOfStreamException => "the file ends too early",
                    InvalidDataException => "its compressed data is damaged",
                    _ => e.Message,
                };
                _damaged = file;
            }

            // A later pass stops before a damaged command. The next file's commands must not follow that gap.
            if (file == _damaged) return;
            _passed += source.Offset;
        }
    }

    public void Dispose() => _files.ForEach(file => file.Dispose());

    private static bool IsPacked(FileStream file)
    {
        file.Position = 0;
        return file.ReadByte() == 0x1f && file.ReadByte() == 0x8b;
    }

    /// <summary>Azure exports a page blob, which is filled up with zeros.</summary>
    private static void SkipPadding(ByteSource source)
    {
        if (source.Peek(1) is not [0]) return;
        while (source.Peek(ByteSource.BufferBytes).Length is > 0 and var length)
            if (source.Take(length).ContainsAnyExcept((byte)0)) throw new DumpFormatException("data follows the zeros after its end");
    }

    /// <summary>A manifest has lines like `file NAME seq 1 type b`. The base precedes the increments. History is obsolete.</summary>
    private static List<string> NamesAt(string path)
    {
        if (Directory.Exists(path))
        {
            path = Directory.GetFiles(path, "*.manifest") is [var only]
                ? only
                : throw new IOException("a folder needs exactly one manifest, as appendonlydir has. Otherwise name the file.");
        }

        if (!path.EndsWith(".manifest", StringComparison.Ordinal)) return [path];
        if (new FileInfo(path).Length > ManifestBytesMax) throw new IOException("the manifest has more than 1 MiB");
        List<string> names = [];
        foreach (string line in File.ReadLines(path).Where(line => line.Trim() is not ([] or ['#', ..])))
        {
            var (parser, bytes) = (new RespParser(), Encoding.UTF8.GetBytes(line + "\n"));
            var words = parser.Parse(bytes) == ParseStatus.Command ? parser.Arguments.ToArray() : [];
            var fields = words.Select(word => Encoding.UTF8.GetString(bytes, word.Start, word.Length))
                .Chunk(2).ToLookup(pair => pair[0], pair => pair[^1]);
            if (fields["file"].FirstOrDefault() is not { } name || Path.GetFileName(name) != name
                || fields["type"].FirstOrDefault() is not (("b" or "i" or "h") and var type))
            {
                throw new IOException($"the manifest's line {ImportException.Quote(Encoding.UTF8.GetBytes(line))} is malformed");
            }

            if (type != "h") names.Insert(type == "b" ? 0 : names.Count, Path.Combine(Path.GetDirectoryName(path)!, name));
        }

        return names.Count > 0 ? names : throw new IOException("the manifest lists no file");
    }

    private void ReadCommands(FileStream file, ByteSource source, CommandReplay? replay, Inventory found, ImportOptions options)
    {
        var commands = new CommandReader(source, found, options.Map, options.Shards) { LacksJson = options.LacksJson, Json = options.Json };
        bool isFirstPass = _ends.TryAdd(file, source.Offset);
        for (long end = isFirstPass ? file.Length : _ends[file]; source.Offset < end || commands.IsInTransaction;)
        {
            options.Stop.ThrowIfCancellationRequested();
            var command = commands.Next();
            if (command is not null && options.Map.Of(commands.Selected) is { } database) CommandDatabases.Add(database);
            replay?.Run(command, commands.Arguments, new SourcePosition { Offset = _passed + source.Offset, Selected = commands.Selected });
            if (isFirstPass && !commands.IsInTransaction) _ends[file] = source.Offset;
        }
    }
}
