namespace Cluster.Commands.Streams;

/// <summary>The options of XCLAIM and XAUTOCLAIM.</summary>
internal struct ClaimOptions(long now)
{
    private const long DefaultCount = 100;
    private const long CountMax = long.MaxValue / 16;

    private long _time = -1;

    /// <summary>A time before 1970 or in the future stands for now, because the client's clock may differ.</summary>
    public readonly long DeliveredAt => _time < 0 || _time > now ? now : _time;

    /// <summary>Null if the deliveries are counted as usual.</summary>
    public long? Deliveries { get; private set; }

    /// <summary>Also claims entries that are not pending.</summary>
    public bool Forces { get; private set; }

    public bool OnlyIds { get; private set; }

    /// <summary>The group moves forward to it.</summary>
    public StreamId LastId { get; private set; }

    /// <summary>For XCLAIM.</summary>
    public bool TryParse(ref CommandCall call, int first)
    {
        for (int i = first; i < call.Count; i++)
        {
            if (call.Is(i, "FORCE"u8)) Forces = true;
            else if (call.Is(i, "JUSTID"u8)) OnlyIds = true;
            else if (call.HasOption(i, "IDLE"u8))
            {
                if (!call.TryInteger(++i, out long idle, "ERR Invalid IDLE option argument for XCLAIM"u8)) return false;
                _time = now - idle;
            }
            else if (call.HasOption(i, "TIME"u8))
            {
                if (!call.TryInteger(++i, out _time, "ERR Invalid TIME option argument for XCLAIM"u8)) return false;
            }
            else if (call.HasOption(i, "RETRYCOUNT"u8))
            {
                if (!call.TryInteger(++i, out long count, "ERR Invalid RETRYCOUNT option argument for XCLAIM"u8)) return false;
                Deliveries = count < 0 ? null : count;
            }
            else if (call.HasOption(i, "LASTID"u8))
            {
                if (!call.TryId(++i, out var id)) return false;
                LastId = id;
            }
            else return call.Fail($"ERR Unrecognized XCLAIM option '{call.Arguments.Text(i)}'");
        }

        return true;
    }

    /// <summary>For XAUTOCLAIM.</summary>
    public bool TryParseAuto(ref CommandCall call, out long count)
    {
        count = DefaultCount;
        for (int i = 6; i < call.Count; i++)
        {
            if (call.Is(i, "JUSTID"u8)) OnlyIds = true;
            else if (!call.HasOption(i, "COUNT"u8)) return call.FailSyntax();
            else if (!StrictInteger.TryParse(call[++i], out count) || count is < 1 or > CountMax)
                return call.Fail("ERR COUNT must be > 0"u8);
        }

        return true;
    }
}
