using System.Collections;
using System.Security.Cryptography;
using Cluster.Commands.Access;
using Cluster.Commands.Streams;
using Cluster.Commands.Strings;
using Cluster.Commands.Table;
using ClusterConnections;

namespace Cluster.Node.Import.Target;

/// <summary>
/// Runs a source's commands in the cluster (docs/design/import.md). It may begin at any command that every shard has reached.
/// Invariants:
///   I1 a shard with position p has the effects of the commands up to p, and beyond them only work that may be repeated;
///   I2 a shard that a command reads does not pass it, until the shard that it writes has committed it.
/// </summary>
/// <param name="slots">Those of the source's master; null if it has all keys.</param>
internal sealed class CommandReplay(Lane lane, ImportOptions options, BitArray? slots = null)
{
    private const StepOptions Holds = StepOptions.HoldsExpiry;
    private const int ScriptBytesMax = 32 << 20;

    private readonly KeyLoader _loader = new(lane, Holds);
    private readonly ListEnds _lists = new(lane);
    private readonly ArgumentList _rewritten = new();
    private readonly List<int> _keys = [];
    private readonly Dictionary<string, byte[]> _scripts = new(StringComparer.OrdinalIgnoreCase);
    private long _scriptBytes;
    private SourcePosition _after;
    private int _database;

    /// <param name="command">Null if there is nothing to run.</param>
    public void Run(DataCommand? command, CommandArguments arguments, SourcePosition after)
    {
        if (command is null) return;
        (_after, _database) = (after, options.Map.Of(after.Selected) ?? -1);
        if (command.Keys != KeyPositions.NoKey) lane.Claim.Own(_database);
        command.Keys.Find(arguments, _keys);
        if (command.Name is "rpoplpush" or "brpoplpush" or "lmove" or "blmove" && OnlyShardOf(arguments) is null)
        {
            bool hasSides = command.Name is "lmove" or "blmove";
            MoveElement(arguments, fromLeft: hasSides && arguments.Is(3, "LEFT"u8), toLeft: !hasSides || arguments.Is(4, "LEFT"u8));
            return;
        }

        _lists.Pass(command, arguments, _database, _keys);
        switch (command.Name)
        {
            case "flushall" or "flushdb" or "function":
                RunEverywhere(command, arguments);
                break;
            case "script" or "eval" or "evalsha":
                RunScript(command, arguments);
                break;
            case "move" or "copy" or "swapdb" or "rename" or "renamenx":
                RunTransfer(command, arguments);
                break;
            case "set" when options.IsPartial:
                RunIn(ShardOf(arguments[1]), WithoutXx(arguments));
                break;
            case "msetex" when options.IsPartial:
                RunAcrossShards(command, arguments);
                break;
            case var _ when command.Group == CommandGroup.Json:
                WriteJson(command, WordsOf(arguments));
                break;
            case "xadd" or "xtrim":
                AddOrTrim(arguments);
                break;
            default:
                if (OnlyShardOf(arguments) is { } shard) RunIn(shard, arguments);
                else RunAcrossShards(command, arguments);
                break;
        }
    }

    private static object[] WordsOf(CommandArguments arguments)
    {
        object[] words = new object[arguments.Count];
        for (int i = 0; i < words.Length; i++) words[i] = arguments[i].ToArray();
        return words;
    }

    private static StaleCopyException Missing(CommandArguments command) =>
        new($"the cluster lacks the key {ImportException.Quote(command[1])} of the source's {command.Text(0)}");

    private BatchWriter<SourcePosition> ShardOf(ReadOnlySpan<byte> key) => lane.ShardOf(_database, key);

    private BatchWriter<SourcePosition>? OnlyShardOf(CommandArguments arguments)
    {
        var first = ShardOf(_keys.Count == 0 ? default : arguments[_keys[0]]);
        for (int i = 1; i < _keys.Count; i++)
            if (ShardOf(arguments[_keys[i]]) != first) return null;
        return first;
    }

    private bool Lacks(BatchWriter<SourcePosition> shard) => shard.Note.Offset < _after.Offset;

    private void Complete(BatchWriter<SourcePosition> shard)
    {
        shard.Note = _after;
        shard.Cut();
    }

    private void RunIn(BatchWriter<SourcePosition> shard, CommandArguments arguments)
    {
        if (!Lacks(shard)) return;
        shard.Add(Holds, _database, arguments);
        Complete(shard);
    }

    private void RunIn(BatchWriter<SourcePosition> shard, params ReadOnlySpan<object> words)
    {
        if (!Lacks(shard)) return;
        shard.Add(Holds, _database, words);
        Complete(shard);
    }

    /// <summary>
    /// A source makes an approximate trim exact, but leaves its LIMIT, which a client may not combine with that.
    /// An idempotent duplicate, which has changed nothing, is sent with its `*` in place of an ID.
    /// </summary>
    private void AddOrTrim(CommandArguments arguments)
    {
        _rewritten.Clear();
        var (kept, isIdempotent) = (0, false);
        for (int i = 2; i + 1 < arguments.Count && !StreamId.TryParse(arguments[i], out _); i++)
        {
            if (arguments[i] is [(byte)'*'])
            {
                if (isIdempotent) return;
                break;
            }

            if (arguments.Is(i, "MAXLEN"u8) || arguments.Is(i, "MINID"u8)) i += arguments[i + 1] is [(byte)'=' or (byte)'~'] ? 2 : 1;
            else if (arguments.Is(i, "IDMPAUTO"u8) || arguments.Is(i, "IDMP"u8))
            {
                isIdempotent = true;
                i += arguments.Is(i, "IDMP"u8) ? 2 : 1;
            }
            else if (arguments.Is(i, "LIMIT"u8))
            {
                while (kept < i) _rewritten.Add(arguments[kept++]);
                kept = ++i + 1;
            }
        }

        while (kept > 0 && kept < arguments.Count) _rewritten.Add(arguments[kept++]);
        RunIn(ShardOf(arguments[1]), kept == 0 ? arguments : _rewritten.Arguments);
    }

    /// <summary>The steps for one shard go into one record, because they cannot be repeated.</summary>
    private void WriteJson(DataCommand command, object[] words)
    {
        foreach (var keys in _keys.GroupBy(key => ShardOf((byte[])words[key])).Where(keys => Lacks(keys.Key)))
        {
            foreach (object[] write in keys.Select(key => command.Keys.IsSingle ? words : ["JSON.SET", .. words[key..(key + 3)]]))
            {
                foreach (object[] step in JsonReplay.Translate(options.Json, write)) keys.Key.Add(Holds, _database, step);
            }

            Complete(keys.Key);
        }
    }

    /// <summary>The key has existed at the source, but perhaps with a type that was left out.</summary>
    private CommandArguments WithoutXx(CommandArguments set)
    {
        if (set.Count == 3) return set;
        _rewritten.Clear();
        for (int i = 0; i < set.Count; i++)
        {
            if (i >= 3 && ValueCondition.At(set, i).IsPresent) return set;
            if (i < 3 || !set.Is(i, "XX"u8)) _rewritten.Add(set[i]);
        }

        return _rewritten.Arguments;
    }

    /// <summary>These may be repeated. A shard passes them only when they are done, so one that has passed speaks for all.</summary>
    private void RunEverywhere(DataCommand command, CommandArguments arguments)
    {
        if (!Array.TrueForAll(lane.Shards, Lacks)) return;
        lane.Drain();
        if (command.Name == "function") ChangeFunctions(arguments);
        foreach (int database in lane.Claim.OwnedDatabases)
            if (command.Name == "flushall" || (command.Name == "flushdb" && database == _database)) lane.Clear(database, slots);
        lane.Save(_after);
    }

    private void ChangeFunctions(CommandArguments arguments)
    {
        lane.Claim.Own(ImportClaim.Functions);
        object[] words = WordsOf(arguments.From(1));
        if (arguments.Is(1, "LOAD"u8)) words = ["LOAD", "REPLACE", words[^1]];
        if (arguments.Is(1, "RESTORE"u8) && !arguments.Is(words.Length, "FLUSH"u8)) words = [.. words.Take(2), "REPLACE"];
        lane.Claim.TryChangeFunctions(FixedWording.IsMissingLibrary, words);
    }

    /// <summary>From release 5 on, Redis sends what a script has done. Earlier ones send the script, and later only its hash.</summary>
    private void RunScript(DataCommand command, CommandArguments arguments)
    {
        object[] words = WordsOf(arguments);
        if (command.Name != "evalsha" && words[command.Name == "eval" ? 1 : ^1] is byte[] given && _scriptBytes < ScriptBytesMax
            && _scripts.TryAdd(Convert.ToHexString(SHA1.HashData(given)), given))
        {
            _scriptBytes += given.Length + 200;
        }

        if (command.Name == "script") return;
        if (command.Name == "evalsha")
            words[1] = _scripts.GetValueOrDefault(arguments.Text(1)) ?? throw new StaleCopyException("the source runs an unknown script");
        words[0] = "EVAL";
        var only = OnlyShardOf(arguments) ?? throw new ImportException("a script of the source has keys in several shards: use --db 0:N");
        RunIn(only, words);
    }

    /// <summary>The source sends these only if they have succeeded, so their conditions need no second look.</summary>
    private void RunTransfer(DataCommand command, CommandArguments arguments)
    {
        object[] words = WordsOf(arguments);
        int target = _database;
        for (var (at, end) = CommandReader.DatabasesIn(command, arguments); at < end; at++)
        {
            words[at] = target = options.Map.Of(CommandReader.NumberOf(arguments[at]))!.Value;
            lane.Claim.Own(target);
        }

        if (command.Name == "swapdb")
        {
            _database = (int)words[1];
            if (_database != target && (lane.Claim.Map.OnlyShardOf(_database) ?? -1) != lane.Claim.Map.OnlyShardOf(target))
                throw new StaleCopyException("SWAPDB names databases that are not both whole in one shard (see --db)");
            RunIn(ShardOf(default), words);
            return;
        }

        byte[] name = (byte[])words[1], newName = (byte[])words[_keys[^1]];
        var (from, to) = (ShardOf(name), lane.ShardOf(target, newName));
        if (Lacks(to) && IsLeftOut(name))
        {
            to.Add(Holds, target, "DEL", newName);
            Complete(to);
            lane.Drain(); // I2
        }
        // A copy may be larger than one record.
        else if (from == to && command.Name != "copy") RunIn(to, words);
        else if (Lacks(to))
        {
            lane.Drain();
            if (!lane.Reader.TryCopy(_database, name, _loader, target, newName)) throw Missing(arguments);
            Complete(to);
            lane.Drain(); // I2
        }

        if (from != to && command.Name != "copy") RunIn(from, "DEL", name);
    }

    /// <summary>For a key that the source has. Those of modules may be too many to remember, so the cluster is asked.</summary>
    private bool IsLeftOut(byte[] name)
    {
        if (!options.IsPartial) return false;
        lane.Drain();
        return lane.Reader.Call(_database, "EXISTS", name).Number == 0;
    }

    private void RunAcrossShards(DataCommand command, CommandArguments arguments)
    {
        object[] words = WordsOf(arguments);
        switch (command.Name)
        {
            case "del" or "unlink":
                RunForEachKey(words, key => ["DEL", words[key]]);
                break;
            case "mset" or "msetnx" or "msetex":
                RunForEachKey(words, key => ["SET", words[key], words[key + 1], .. words[(_keys[^1] + 2)..].Where(IsNoCondition)]);
                break;
            case "smove":
                RunForEachKey(words, key => [key == 1 ? "SREM" : "SADD", words[key], words[3]]);
                break;
            default:
                Store(words, (KeyUses.Of(command).First & KeyUse.Changes) != 0 ? _keys[0] : _keys[^1]);
                break;
        }

        static bool IsNoCondition(object word) => word is not byte[] { Length: 2 } option || (option[0] | 32) is not ('n' or 'x');
    }

    private void RunForEachKey(object[] words, Func<int, object[]> commandOf)
    {
        foreach (var keys in _keys.GroupBy(key => ShardOf((byte[])words[key])).Where(keys => Lacks(keys.Key)))
        {
            foreach (int key in keys)
            {
                keys.Key.Add(Holds, _database, commandOf(key));
                keys.Key.Cut();
            }

            Complete(keys.Key);
        }
    }

    private void MoveElement(CommandArguments arguments, bool fromLeft, bool toLeft)
    {
        byte[] from = arguments[1].ToArray(), to = arguments[2].ToArray();
        var (origin, destination) = (ShardOf(from), ShardOf(to));
        _lists.Forget(_database, to);
        if (Lacks(destination))
        {
            if (destination.After is not null || (origin.After ?? destination) != destination) lane.Drain();
            RunIn(destination, toLeft ? "LPUSH" : "RPUSH", to, _lists.Take(_database, from, fromLeft) ?? throw Missing(arguments));
            origin.After = destination; // I2
        }
        else _lists.Forget(_database, from);

        RunIn(origin, fromLeft ? "LPOP" : "RPOP", from);
    }

    /// <summary>A command that writes one key runs in that key's shard, on copies of the others.</summary>
    private void Store(object[] words, int written)
    {
        var home = ShardOf((byte[])words[written]);
        if (!Lacks(home)) return;
        lane.Drain();
        var foreign = _keys.FindAll(key => ShardOf((byte[])words[key]) != home);
        var copier = new KeyLoader(lane, Holds) { MakesTemporaryKeys = true };
        List<byte[]> copies = [];
        foreach (int key in foreign)
        {
            byte[] copy = lane.TemporaryNameIn(home, key);
            if (lane.Reader.TryCopy(_database, (byte[])words[key], copier, _database, copy)) copies.Add(copy);
            words[key] = copy;
        }

        // This fails if a copy has expired meanwhile.
        foreach (byte[] copy in copies) home.Add(Holds, _database, "RENAME", copy, copy);
        home.Add(Holds, _database, words);
        RunIn(home, ["DEL", .. foreign.Select(key => words[key])]);
        lane.Drain(); // I2
    }
}
