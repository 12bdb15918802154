namespace Cluster.Commands.Table;

/// <summary>Adds the indexes of keys whose places depend on the arguments. It must tolerate malformed arguments.</summary>
internal delegate void KeyFinder(CommandArguments arguments, List<int> keys);

/// <summary>Which arguments of a command are keys.</summary>
/// <param name="First">The first key with a fixed place; 0 if there is none.</param>
/// <param name="Last">The last one. A negative index counts from the end: -1 is the last argument.</param>
/// <param name="CountAt">The argument that gives the number of further keys, which follow it; 0 if there is none.</param>
internal sealed record KeyPositions(int First, int Last, int Step = 1, int CountAt = 0, KeyFinder? Finder = null)
{
    public static readonly KeyPositions NoKey = new(0, 0, 0);
    public static readonly KeyPositions OneKey = new(1, 1);
    public static readonly KeyPositions TwoKeys = new(1, 2);
    public static readonly KeyPositions AllKeys = new(1, -1);

    public bool IsMovable { get; } = CountAt > 0 || Finder is not null;

    /// <summary>The command also reads keys that no argument names, through the patterns of BY and GET.</summary>
    public bool HasPatterns { get; init; }

    /// <summary>Argument 1 is always the only key.</summary>
    public bool IsSingle { get; } = (First, Last, CountAt, Finder) is (1, 1, 0, null);

    public static KeyPositions Counted(int at) => new(0, 0, 0, at);

    /// <summary>Replaces the content of the list by the indexes of the keys. An invalid count yields no keys after it.</summary>
    public List<int> Find(CommandArguments arguments, List<int> keys)
    {
        keys.Clear();
        int last = Last < 0 ? arguments.Count + Last : Math.Min(Last, arguments.Count - 1);
        for (int i = First; First > 0 && i <= last; i += Step) keys.Add(i);
        if (CountAt > 0 && CountAt < arguments.Count && StrictInteger.TryParse(arguments[CountAt], out long count)
            && count <= (arguments.Count - CountAt - 1) / Math.Max(1, Step))
        {
            for (int i = 0; i < count; i++) keys.Add(CountAt + 1 + i * Math.Max(1, Step));
        }

        Finder?.Invoke(arguments, keys);
        return keys;
    }
}
