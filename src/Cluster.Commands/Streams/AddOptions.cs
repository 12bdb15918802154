namespace Cluster.Commands.Streams;

/// <summary>The options of XADD. XTRIM takes those of them that trim.</summary>
internal struct AddOptions
{
    private const long ApproximateLimit = 100 * StoredStream.BlockEntries;

    private long? _maxLength;
    private StreamId? _minId;
    private long? _limit;
    private bool _isApproximate;
    private ReferenceRule? _rule;

    public bool NeedsStream { get; private set; }

    /// <summary>The argument after the options.</summary>
    public int IdIndex { get; private set; }

    /// <summary>Null for `*`.</summary>
    public StreamId? Id { get; private set; }

    /// <summary>The ID has the form `millis-*`.</summary>
    public bool ChoosesSequence { get; private set; }

    /// <summary>The argument after IDMP or IDMPAUTO, or 0.</summary>
    public int Producer { get; private set; }

    /// <summary>IDMPAUTO: the fields stand for the idempotent ID, which otherwise follows the producer.</summary>
    public bool NamesByFields { get; private set; }

    private readonly bool Trims => _maxLength is not null || _minId is not null;

    public bool TryParse(ref CommandCall call, bool isAdd)
    {
        int i = 2;
        for (; i < call.Count && !(isAdd && call.Is(i, "*"u8)); i++)
        {
            if (call.HasOption(i, "MAXLEN"u8) || call.HasOption(i, "MINID"u8))
            {
                if (!TryThreshold(ref call, ref i)) return false;
            }
            else if (call.HasOption(i, "LIMIT"u8))
            {
                if (!call.TryInteger(++i, out long limit)) return false;
                if (limit < 0) return call.Fail("ERR The LIMIT argument must be >= 0."u8);
                _limit = limit;
            }
            else if (_rule is null && EntryReferences.RuleAt(call, i) is { } rule) _rule = rule;
            else if (!isAdd) return call.FailSyntax();
            else if (call.Is(i, "NOMKSTREAM"u8)) NeedsStream = true;
            else if (call.HasOption(i, "IDMPAUTO"u8) || (call.Is(i, "IDMP"u8) && i + 2 < call.Count))
            {
                if (!TryProducer(ref call, ref i)) return false;
            }
            else if (!TryNewId(call[i])) return call.Fail(StreamArguments.InvalidId);
            else if (Producer == 0 || call.Keys.IsReplaying) break;
            else return call.Fail("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"u8);
        }

        IdIndex = i;
        if (_limit > 0 && !Trims) return call.Fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"u8);
        if (!isAdd && !Trims) return call.Fail("ERR syntax error, XTRIM must be called with a trimming strategy"u8);
        return _limit is null || _isApproximate || call.Fail("ERR syntax error, LIMIT cannot be used without the special ~ option"u8);
    }

    /// <summary>Returns the number of removed entries.</summary>
    public readonly long Trim(ref StoredStream stream, ReadOnlySpan<byte> key)
    {
        long count = _minId is { } minId ? stream.CountBelow(minId) : Math.Max(0, stream.Length - _maxLength ?? 0);
        long end = _minId is null ? stream.Length : count;
        if (_isApproximate) count = stream.InWholeBlocks(_limit == 0 ? count : Math.Min(count, _limit ?? ApproximateLimit));
        if (count > 0) count = EntryReferences.Trim(ref stream, count, end, _rule);
        if (count > 0) stream.Keys.Notify(KeyEvent.Stream, "xtrim"u8, key);
        return count;
    }

    private bool TryThreshold(ref CommandCall call, scoped ref int i)
    {
        if (Trims) return call.Fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible"u8);
        bool byId = call.Is(i++, "MINID"u8);
        _isApproximate = call.HasOption(i, "~"u8);
        if (_isApproximate || call.HasOption(i, "="u8)) i++;
        if (byId)
        {
            if (!call.TryId(i, out var id)) return false;
            _minId = id;
            return true;
        }

        if (!call.TryInteger(i, out long length)) return false;
        _maxLength = length;
        return length >= 0 || call.Fail("ERR The MAXLEN argument must be >= 0."u8);
    }

    private bool TryProducer(ref CommandCall call, scoped ref int i)
    {
        if (Producer > 0) return call.Fail("ERR syntax error, IDMP/IDMPAUTO specified multiple times"u8);
        NamesByFields = call.Is(i, "IDMPAUTO"u8);
        Producer = ++i;
        if (call[i].IsEmpty)
            return call.Fail($"ERR syntax error, {(NamesByFields ? "IDMPAUTO" : "IDMP")} requires a non-empty producer ID");
        return NamesByFields || !call[++i].IsEmpty || call.Fail("ERR syntax error, IDMP requires a non-empty idempotent ID"u8);
    }

    private bool TryNewId(ReadOnlySpan<byte> text)
    {
        ChoosesSequence = text.EndsWith("-*"u8) && text.Count((byte)'-') == 1;
        if (!StreamId.TryParse(ChoosesSequence ? text[..^2] : text, out var id)) return false;
        Id = id;
        return true;
    }
}
