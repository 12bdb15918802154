using Cluster.Commands.Collections;
using Cluster.Commands.SortedSets;
using static Cluster.Commands.Table.CommandTraits;

namespace Cluster.Commands.Keys;

/// <summary>SORT and SORT_RO. Text is ordered by its bytes. Patterns reach only the keys of the sorted key's shard.</summary>
internal ref struct SortCommand
{
    private const string Syntax = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]";

    public static readonly DataCommand[] All =
    [
        new("sort", -2, Write | Dangerous, new(1, 1, Finder: SortOptions.FindDestination), Syntax + " [STORE destination]",
            "Sorts the elements of a list, set or sorted set, and may store them.", (ref call) => Run(ref call, mayStore: true)),
        new("sort_ro", -2, ReadOnly | Dangerous, new(1, 1) { HasPatterns = true }, Syntax,
            "Sorts the elements of a list, set or sorted set.", (ref call) => Run(ref call, mayStore: false)),
    ];

    private readonly Keyspace _keys;
    private readonly CommandArguments _arguments;
    private readonly SortOptions _options;
    private readonly SortedElements _elements;
    private readonly ByteBuffer _name;
    private readonly ByteBuffer _found;
    private ReadOnlySpan<byte> _error;

    private SortCommand(Keyspace keys, CommandArguments arguments, SortOptions options)
    {
        _arguments = arguments;
        (_keys, _options, _elements) = (keys, options, new SortedElements(keys));
        (_name, _found) = (keys.RentBuffer(), keys.RentBuffer());
    }

    private static void Run(ref CommandCall call, bool mayStore)
    {
        if (!SortOptions.TryParse(ref call, mayStore, out var options)) return;
        var type = call.Keys.Find(call[1]).Type;
        if (!call.TryOpen(1, type is KeyType.Set or KeyType.SortedSet ? type : KeyType.List, out var source)) return;
        var sort = new SortCommand(call.Keys, call.Arguments, options);
        var (start, count) = sort.Order(source);
        var stored = options.StoreAt > 0 ? call.Keys.Create(KeyType.List) : null;
        int mark = call.BeginArray(), columns = options.GetsAt?.Count ?? 1;
        if (stored is null) call.Reply.ArrayHeader(count * columns);
        for (long i = 0; i < count * columns && sort._error.IsEmpty; i++)
        {
            var pattern = options.GetsAt is { } gets ? call[gets[(int)(i % columns)]] : "#"u8;
            bool found = sort.TryLookUp(pattern, sort._elements[(int)(start + i / columns)]);
            if (stored is not null) stored.Tree.InsertAt(i, sort._found.Span);
            else if (found) call.Reply.Bulk(sort._found.Span);
            else call.Reply.Nil();
        }

        if (!sort._error.IsEmpty)
        {
            call.DropReply(mark);
            call.Fail(sort._error);
        }
        else if (stored is not null)
        {
            call.Keys.Store(call[options.StoreAt], stored);
            if (!stored.IsEmpty) call.Keys.Notify(KeyEvent.List, "sortstore"u8, call[options.StoreAt]);
            call.Reply.Integer(stored.Tree.Count);
        }
    }

    /// <summary>Collects and sorts the elements. Returns the range of them that is wanted.</summary>
    private (long Start, long Count) Order(Collection source)
    {
        // A set has no order to keep. It is sorted by its members, so that the result does not depend on the hash seed.
        if (source.Type == KeyType.Set)
        {
            foreach (var entry in source.Table) Add(entry.Key);
        }
        else
        {
            long total = source.Tree.Count;
            var (start, count) = _options.KeepsOrder ? _options.RangeOf(total) : (0, total);
            bool backwards = _options is { KeepsOrder: true, IsDescending: true };
            if (backwards) start = total - 1 - start;
            if (source.Type == KeyType.List)
                foreach (var entry in source.Tree.Read(start, count, backwards)) Add(entry.Value);
            else
                foreach (var element in new SortedSet(_keys, source).Read(start, count, backwards)) Add(element.Member);
            if (_options.KeepsOrder) return (0, count);
        }

        if (_error.IsEmpty) _elements.Sort(_options.IsDescending);
        return _options.RangeOf(_elements.Count);
    }

    private void Add(scoped ReadOnlySpan<byte> element)
    {
        if (!_error.IsEmpty) return;
        bool isOwnWeight = _options.ByAt == 0;
        if (_options.KeepsOrder || (isOwnWeight && _options.IsAlphabetic)) _elements.Add(element);
        else if (!TryLookUp(isOwnWeight ? "#"u8 : _arguments[_options.ByAt], element)) _elements.Add(element);
        else if (_options.IsAlphabetic) _elements.Add(element, _found.Span);
        else if (_found.Length == 0) _elements.Add(element);
        else if (DoubleText.TryParse(_found.Span.TrimStart(" \t\n\v\f\r"u8), out double weight)) _elements.Add(element, weight);
        else _error = "ERR One or more scores can't be converted into double"u8;
    }

    /// <summary>Reads the string or the field of a hash that the pattern names, with the element in place of its first star.</summary>
    private bool TryLookUp(scoped ReadOnlySpan<byte> pattern, scoped ReadOnlySpan<byte> element)
    {
        _keys.Spend(1 + (pattern.Length + element.Length) / 256);
        _found.Assign(pattern is [(byte)'#'] ? element : default);
        int star = pattern.IndexOf((byte)'*');
        if (star < 0) return pattern is [(byte)'#'];
        var rest = pattern[(star + 1)..];
        int arrow = rest.IndexOf("->"u8);
        bool hasField = arrow >= 0 && arrow + 2 < rest.Length;
        _name.Assign(pattern[..star]);
        _name.Append(element);
        _name.Append(hasField ? rest[..arrow] : rest);
        if (!_keys.Staged.Owns(_name.Span))
        {
            throw CommandLimitException.AnotherShard(
                "CROSSSLOT A pattern of SORT names a key of another shard: give the keys a common {tag}, or see cluster reshard --whole");
        }

        if (hasField) return _keys.TryReadField(_name.Span, rest[(arrow + 2)..], _found);
        return _keys.TryReadString(_name.Span, _found);
    }
}
