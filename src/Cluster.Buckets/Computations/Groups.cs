namespace Cluster.Buckets.Computations;

internal enum TotalKind { Sum, Min, Max }

/// <summary>
/// Collects items by their keys, and totals their values as LINQ does. The store runs it on documents, and the client on objects, so
/// both give the same results for the same order.
/// </summary>
internal sealed class Groups<TItem>(TotalKind[] kinds) where TItem : class
{
    private const int BytesPerGroup = 200, BytesPerTotal = 100;

    private readonly OrderedDictionary<ValueTuple<object?>, Group<TItem>> _groups = [];

    /// <summary>In the order of their first items.</summary>
    public IEnumerable<Group<TItem>> All => _groups.Values;

    /// <summary>An estimate of the memory that the groups hold.</summary>
    public long Bytes { get; private set; }

    /// <param name="values">One for each total.</param>
    /// <param name="bytes">The memory of the item, its key and its values.</param>
    public void Add(TItem item, object? key, ReadOnlySpan<object?> values, long bytes = 0)
    {
        if (!_groups.TryGetValue(new(key), out var group))
        {
            group = new(item, new Total<TItem>[kinds.Length]);
            _groups.Add(new(key), group);
            Bytes += bytes + BytesPerGroup + (BytesPerTotal * kinds.Length);
        }

        for (int i = 0; i < kinds.Length; i++)
        {
            if (values[i] is not { } value) continue;
            ref var total = ref group.Totals[i];
            total.Count++;
            if (kinds[i] == TotalKind.Sum) total.Value = Add(total.Value, value);
            else if (total.Value is null || IsBeyond(value, total.Value, kinds[i]))
            {
                Bytes += bytes - total.Bytes;
                total = total with { Value = value, Item = item, Bytes = bytes };
            }
        }
    }

    private static object Add(object? sum, object value)
    {
        try
        {
            return (sum, value) switch
            {
                (null, int or long or double or decimal) => value,
                (int before, int number) => checked(before + number),
                (long before, long number) => checked(before + number),
                (double before, double number) => before + number,
                (decimal before, decimal number) => before + number,
                _ => throw BucketException.Invalid($"a sum needs numbers of one type, but meets a {value.GetType().Name}"),
            };
        }
        catch (OverflowException)
        {
            throw BucketException.Invalid($"the sum overflows its {value.GetType().Name}; cast the values to a wider type");
        }
    }

    /// <summary>Of equal values the first one stays. NaN is the lowest number.</summary>
    private static bool IsBeyond(object value, object extreme, TotalKind kind)
    {
        if (value is not IComparable comparable || value.GetType() != extreme.GetType())
            throw BucketException.Invalid($"{kind} cannot compare a {value.GetType().Name} with a {extreme.GetType().Name}");
        int order = value is string ? TextRules.Ordinal.Compare(value, extreme) : comparable.CompareTo(extreme);
        return kind == TotalKind.Min ? order < 0 : order > 0;
    }
}

/// <param name="First">Null for the one group of a query without matches.</param>
internal sealed record Group<TItem>(TItem? First, Total<TItem>[] Totals) where TItem : class;

/// <param name="Count">The values that were not null.</param>
/// <param name="Value">Null without any.</param>
/// <param name="Item">The one that has the minimum or the maximum.</param>
internal record struct Total<TItem>(long Count, object? Value, TItem? Item = null, long Bytes = 0) where TItem : class;
