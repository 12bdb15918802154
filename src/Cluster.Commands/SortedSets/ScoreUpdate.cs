namespace Cluster.Commands.SortedSets;

/// <summary>The options of ZADD, ZINCRBY and GEOADD, and what the command has done so far.</summary>
internal struct ScoreUpdate
{
    public bool OnlyNew, OnlyExisting, OnlyGreater, OnlyLess, CountsChanged, Increments;

    private long _added;
    private long _changed;

    /// <summary>Reads the options after the key. Returns the index of the first other argument.</summary>
    /// <param name="hasScoreOptions">Whether GT, LT and INCR are allowed.</param>
    public int Parse(CommandArguments arguments, bool hasScoreOptions)
    {
        int i = 2;
        for (; i < arguments.Count; i++)
        {
            if (arguments.Is(i, "NX"u8)) OnlyNew = true;
            else if (arguments.Is(i, "XX"u8)) OnlyExisting = true;
            else if (arguments.Is(i, "CH"u8)) CountsChanged = true;
            else if (!hasScoreOptions) break;
            else if (arguments.Is(i, "GT"u8)) OnlyGreater = true;
            else if (arguments.Is(i, "LT"u8)) OnlyLess = true;
            else if (arguments.Is(i, "INCR"u8)) Increments = true;
            else break;
        }

        return i;
    }

    /// <summary>Gives each score to its member in the key of argument 1, and replies.</summary>
    /// <param name="stride">The distance between two members among the arguments. The last argument is the last member.</param>
    public void Run(ref CommandCall call, scoped ReadOnlySpan<double> scores, int stride)
    {
        if (!SortedSet.TryOpen(ref call, 1, out var set)) return;
        double? last = null;
        int first = call.Count - 1 - (scores.Length - 1) * stride;
        for (int i = 0; i < scores.Length; i++) last = Apply(set, call[first + i * stride], scores[i]);
        if (_added + _changed > 0) call.Keys.Notify(KeyEvent.SortedSet, Increments ? "zincr"u8 : "zadd"u8, call[1]);
        if (!Increments) call.Reply.Integer(CountsChanged ? _added + _changed : _added);
        else if (last is not { } score) call.Reply.Nil();
        else if (double.IsNaN(score)) call.Fail("ERR resulting score is not a number (NaN)"u8);
        else call.Reply.Double(score);
    }

    /// <summary>Returns the new score, or null if an option rules it out. NaN is not stored.</summary>
    private double? Apply(SortedSet set, ReadOnlySpan<byte> member, double score)
    {
        bool exists = set.TryScore(member, out double old);
        if (exists ? OnlyNew : OnlyExisting) return null;
        if (!exists)
        {
            set.Put(member, score, old: null);
            _added++;
            return score;
        }

        if (Increments) score += old;
        if ((OnlyGreater && score <= old) || (OnlyLess && score >= old)) return null;
        if (score == old || double.IsNaN(score)) return score;
        set.Put(member, score, old);
        _changed++;
        return score;
    }
}
