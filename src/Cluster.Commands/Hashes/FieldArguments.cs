using Cluster.Commands.Requests;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Hashes;

/// <summary>The arguments of a command that ends in `FIELDS numfields …`. A Try method writes the error when it returns false.</summary>
internal struct FieldArguments
{
    private ExpiryUnit? _unit;
    private int _timeAt;

    /// <param name="from">Where the options begin.</param>
    public FieldArguments(in CommandCall call, int from)
    {
        OptionsEnd = from;
        while (OptionsEnd < call.Count && !call.HasOption(OptionsEnd, "FIELDS"u8)) OptionsEnd++;
    }

    /// <summary>The index of FIELDS, or the end of the arguments.</summary>
    public int OptionsEnd { get; }

    public readonly int First => OptionsEnd + 2;

    /// <summary>XX or NX.</summary>
    public bool? KeyMustExist { get; private set; }

    /// <summary>FXX or FNX.</summary>
    public bool? FieldsMustExist { get; private set; }

    /// <summary>KEEPTTL for HSETEX, or PERSIST for HGETEX.</summary>
    public bool HasKeyword { get; private set; }

    /// <summary>A time that is not negative, as cluster time.</summary>
    public static bool TryTime(ref CommandCall call, int index, ExpiryUnit unit, out long at)
    {
        at = 0;
        if (!call.TryInteger(index, out long given)) return false;
        if (given < 0 || !ExpiryTimes.TryConvert(given, unit, out at))
            return call.Fail($"ERR invalid expire time in '{call.Name}' command");
        at = Math.Max(1, call.Keys.Staged.ExpiryOf(at));
        return true;
    }

    /// <summary>The time among the options; 0 without one.</summary>
    public readonly bool TryTime(ref CommandCall call, out long at)
    {
        at = 0;
        return _unit is null || TryTime(ref call, _timeAt, _unit.Value, out at);
    }

    /// <param name="width">The arguments of each field.</param>
    public readonly bool TryCount(ref CommandCall call, int width = 1, scoped ReadOnlySpan<byte> error = default)
    {
        long count = 0;
        if (OptionsEnd < call.Count && !call.TryInteger(OptionsEnd + 1, out count)) return false;
        return (count is > 0 and < int.MaxValue && count * width == call.Count - First)
            || call.Fail(!error.IsEmpty ? error : "ERR numfields should be greater than 0 and match the provided number of fields"u8);
    }

    /// <summary>Those of HSETEX, or of HGETEX.</summary>
    public bool TryOptions(ref CommandCall call, bool sets)
    {
        for (int i = 2; i < OptionsEnd && OptionsEnd < call.Count; i++)
        {
            if (sets && call.Is(i, "NX"u8) && KeyMustExist != true) KeyMustExist = false;
            else if (sets && call.Is(i, "XX"u8) && KeyMustExist != false) KeyMustExist = true;
            else if (sets && call.Is(i, "FNX"u8) && FieldsMustExist != true) FieldsMustExist = false;
            else if (sets && call.Is(i, "FXX"u8) && FieldsMustExist != false) FieldsMustExist = true;
            else if (_unit is null && call.Is(i, sets ? "KEEPTTL"u8 : "PERSIST"u8)) HasKeyword = true;
            else if (!HasKeyword && i + 1 < OptionsEnd && ExpiryTimes.TryUnit(call.Arguments, i, ref _unit)) _timeAt = ++i;
            else return call.FailSyntax();
        }

        return TryCount(ref call, sets ? 2 : 1);
    }
}
