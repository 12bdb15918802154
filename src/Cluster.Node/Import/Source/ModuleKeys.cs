using Cluster.Commands.Table;

namespace Cluster.Node.Import.Source;

/// <summary>The names that may belong to keys of modules, vector sets and arrays, which never come. One thread.</summary>
internal sealed class ModuleKeys
{
    private const int NamesMax = 1 << 20;

    private readonly HashSet<ulong> _names = [];

    /// <summary>There are too many, or an earlier connection has met them.</summary>
    public bool AreUnknown { get; set; }

    /// <summary>For an unknown command. A module can change any key, so only those that come with Redis and Valkey pass.</summary>
    public static bool ChangesOnlyThose(CommandArguments command) => command.Text(0).ToUpperInvariant().Split('.', 2) switch
    {
        ["FT" or "_FT", var verb] => verb.TrimStart('_') is not ("ADD" or "SAFEADD" or "DEL" or "DROP" or "DROPIFX")
            && !command.Is(command.Count - 1, "DD"u8),
        [var module, _] => module is "BF" or "CF" or "CMS" or "TOPK" or "TDIGEST" or "TS" or "GRAPH",
        var name => name[0] is "VADD" or "VREM" or "VSETATTR"
            or "ARDEL" or "ARDELRANGE" or "ARINSERT" or "ARMSET" or "ARRING" or "ARSEEK" or "ARSET",
    };

    public void Add(ReadOnlySpan<byte> name)
    {
        AreUnknown |= _names.Count == NamesMax;
        if (!AreUnknown) _names.Add(ValueDigest.Hash(0, name));
    }

    /// <summary>Follows renamed keys. Returns the argument of a key whose expiry time the command may take over from one, or 0.</summary>
    public int Pass(DataCommand command, CommandArguments arguments, List<int> keys)
    {
        if (_names.Count == 0 && !AreUnknown) return 0;
        if (command.Name is "rename" or "renamenx" or "copy" && Has(arguments[1])) Add(arguments[2]);
        if (command.Name is not ("set" or "msetex") || command.Keys.Find(arguments, keys) is []) return 0;
        for (int option = keys[^1] + 2; option < arguments.Count; option++)
        {
            foreach (int key in keys)
                if (arguments.Is(option, "KEEPTTL"u8) && Has(arguments[key])) return key;
        }

        return 0;
    }

    private bool Has(ReadOnlySpan<byte> name) => AreUnknown || _names.Contains(ValueDigest.Hash(0, name));
}
