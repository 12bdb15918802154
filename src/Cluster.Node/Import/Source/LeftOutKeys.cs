using System.Buffers.Text;
using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Table;

namespace Cluster.Node.Import.Source;

/// <summary>
/// The keys that differ from the source's, because a value or command was left out (docs/design/import.md). A later command on such a key
/// would have another result than at the source. Databases have the source's numbers. One thread.
/// </summary>
internal sealed class LeftOutKeys
{
    /// <summary>What a cell's note has room for, beside the rest of a position.</summary>
    private const int NoteLengthMax = 3800;

    private const int ShownMax = 20;

    private readonly List<int> _indexes = [];
    private HashSet<Key> _keys = [];
    private string? _note;

    private readonly record struct Key(long Database, string Name)
    {
        public Key(long database, ReadOnlySpan<byte> name) : this(database, Encoding.Latin1.GetString(name)) { }

        public byte[] Bytes => Encoding.Latin1.GetBytes(Name);
    }

    /// <summary>For a <see cref="SourcePosition"/>. Null if there are none.</summary>
    public string? ToNote()
    {
        if (_keys.Count == 0) return null;
        _note ??= string.Join(' ', _keys.Select(key => $"{key.Database}:{Base64Url.EncodeToString(key.Bytes)}"));
        return _note.Length <= NoteLengthMax
            ? _note
            : throw new ObstacleException($"--partial has left out changes of {_keys.Count} keys, and a live move cannot track more");
    }

    public void AddFrom(string? note)
    {
        foreach (string[] key in (note?.Split(' ') ?? []).Select(key => key.Split(':')))
            Add(long.Parse(key[0]), Base64Url.DecodeFromChars(key[1]));
    }

    public void Add(long database, ReadOnlySpan<byte> name) => Add(new Key(database, name));

    /// <summary>The command is left out, so the keys that it changes differ from now on.</summary>
    public void AddChangedBy(DataCommand command, CommandArguments arguments, long selected, DatabaseMap map)
    {
        foreach (var (key, use) in KeysOf(command, arguments, selected))
            if ((use & KeyUse.Changes) != 0 && map.Of(key.Database) is not null && map.Selection.Matches(key.Bytes)) Add(key);
    }

    /// <summary>False if the command's result depends on one of the keys. Otherwise it forgets those that the command replaces.</summary>
    public bool TryPass(DataCommand command, CommandArguments arguments, long selected)
    {
        if (_keys.Count == 0) return true;
        var used = KeysOf(command, arguments, selected).FindAll(one => _keys.Contains(one.Key));
        foreach (var (_, use) in used)
            if (!Replaces(command, arguments, use)) return false;
        if (command.Name == "sort" && MayMatch(arguments, selected)) return false;

        foreach (var (key, _) in used) _keys.Remove(key);
        if (command.Name is "flushall" or "flushdb") _keys.RemoveWhere(key => command.Name == "flushall" || key.Database == selected);
        else if (command.Name == "swapdb") Swap(CommandReader.NumberOf(arguments[1]), CommandReader.NumberOf(arguments[2]));
        else if (used.Count == 0) return true;
        _note = null;
        return true;
    }

    public void Report(ImportLog log)
    {
        if (_keys.Count == 0) return;
        var shown = _keys.Take(ShownMax).Select(key => $"{ImportException.Quote(key.Bytes)} of database {key.Database}");
        log.Say($"so {_keys.Count} keys are missing or out of date: {string.Join(", ", shown)}{(_keys.Count > ShownMax ? ", ..." : "")}");
    }

    /// <summary>Whether neither the key's value, nor its time, nor its existence matters.</summary>
    private static bool Replaces(DataCommand command, CommandArguments arguments, KeyUse use) => command.Name switch
    {
        "set" => arguments.Count == 3 || (arguments.Count == 5 && arguments.Is(3, "PXAT"u8)),
        "copy" or "msetex" or "restore" or "restore-asking" => false,
        _ => use is (KeyUse.Remove | KeyUse.Delete) or (KeyUse.Overwrite | KeyUse.Update),
    };

    private void Add(Key key)
    {
        if (_keys.Add(key)) _note = null;
    }

    private void Swap(long first, long second) => _keys =
        [.. _keys.Select(key => key with { Database = key.Database == first ? second : key.Database == second ? first : key.Database })];

    private bool MayMatch(CommandArguments sort, long selected)
    {
        for (int i = 2; i < sort.Count; i++)
        {
            if (Encoding.Latin1.GetString(sort[i]).Split('*', 2) is [var prefix, _]
                && _keys.Any(key => key.Database == selected && key.Name.StartsWith(prefix, StringComparison.Ordinal)))
            {
                return true;
            }
        }

        return false;
    }

    private List<(Key Key, KeyUse Use)> KeysOf(DataCommand command, CommandArguments arguments, long selected)
    {
        var (first, others) = KeyUses.Of(command);
        long target = CommandReader.DatabasesIn(command, arguments).First is > 0 and var at
            ? CommandReader.NumberOf(arguments[at])
            : selected;
        List<(Key, KeyUse)> keys = [];
        foreach (int index in command.Keys.Find(arguments, _indexes))
            keys.Add(keys.Count == 0 ? (new Key(selected, arguments[index]), first) : (new Key(target, arguments[index]), others));
        if (command.Name == "move") keys.Add((new Key(target, arguments[1]), others));
        return keys;
    }
}
