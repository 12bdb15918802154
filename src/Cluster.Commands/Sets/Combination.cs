using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.SortedSets;
using Cluster.Storage.Records;

namespace Cluster.Commands.Sets;

internal enum SetOperation
{
    Union,
    Intersection,
    Difference,
}

/// <summary>How the scores of a member in several operands make one.</summary>
internal enum Aggregate
{
    Sum,
    Min,
    Max,

    /// <summary>The sum of the weights.</summary>
    Count,
}

/// <summary>The union, intersection or difference of sets and sorted sets. A member of a plain set has the score 1.</summary>
internal sealed class Combination(Keyspace keys, SetOperation operation, KeyType resultType, int operands)
{
    private Operand[] _operands = new Operand[operands];

    /// <summary>The number of operands.</summary>
    public int Count => _operands.Length;

    public Aggregate Aggregate { get; set; }

    /// <summary>Opens the operands, which begin at that argument. Only a sorted result may have sorted operands.</summary>
    public bool TryOpen(ref CommandCall call, int first)
    {
        for (int i = 0; i < _operands.Length; i++)
        {
            keys.Spend(4);
            if ((keys.Open(call[first + i], resultType) ?? keys.Open(call[first + i], KeyType.Set)) is not { } collection)
                return call.Fail(CommandCall.WrongType);
            _operands[i] = new Operand(collection, i, Weight: 1);
        }

        return true;
    }

    public void SetWeight(int operand, double weight) => _operands[operand] = _operands[operand] with { Weight = weight };

    /// <summary>The size of the intersection, or the limit if that is lower.</summary>
    public long CountCommon(long limit)
    {
        SortBySize();
        long count = 0;
        foreach (var entry in _operands[0].Table)
            if (IsInAll(entry, out _) && ++count == limit) break;
        return count;
    }

    /// <summary>Refuses a union whose largest operand alone fits no record. A sorted result holds each member twice.</summary>
    public void AdmitStore()
    {
        if (operation != SetOperation.Union) return;
        foreach (var operand in _operands)
        {
            if (operand.Table.BytesMin * (resultType == KeyType.Set ? 1 : 2) > RecordFormat.RecordBytesMax)
                throw CommandLimitException.WritesTooMuch("read the sets with SSCAN or ZSCAN, and add their members in parts");
        }
    }

    /// <summary>A collection without a key. Only its table is filled, so a sorted one needs <see cref="SortedSet.BuildOrder"/>.</summary>
    public Collection Evaluate()
    {
        var result = keys.Create(resultType);
        var members = new MemberList(keys, result);
        if (operation == SetOperation.Difference) GatherSmallOperands();
        else SortBySize();
        if (operation == SetOperation.Union) Unite(members);
        else Filter(members);
        members.FillTable();
        return result;
    }

    private static double ZeroIfNaN(double score) => double.IsNaN(score) ? 0 : score;

    /// <summary>An intersection then visits the fewest members. Sums are rounded in the order that Redis has.</summary>
    private void SortBySize() => _operands.AsSpan().Sort((a, b) => (a.Table.Count, a.Position).CompareTo((b.Table.Count, b.Position)));

    /// <summary>
    /// A difference looks each member of the first operand up in all others. Far smaller ones are cheaper to go through, so they are
    /// replaced by one set of what they remove. The cost is then linear in the members of all operands.
    /// </summary>
    private void GatherSmallOperands()
    {
        if (_operands.Length < 3) return;
        var (first, removed) = (_operands[0].Table, keys.Create(KeyType.Set));
        int kept = 1;
        foreach (var operand in _operands.AsSpan(1))
        {
            if (4 * operand.Table.Count >= first.Count)
            {
                _operands[kept++] = operand;
                continue;
            }

            foreach (var entry in operand.Table)
                if (first.Contains(entry.Key)) removed.Table.Add(entry.Key, default);
        }

        _operands = [.. _operands.AsSpan(0, kept), new Operand(removed, kept, Weight: 1)];
    }

    private void Unite(MemberList members)
    {
        members.MakeRoom(_operands[^1].Table.Count);
        foreach (var operand in _operands)
        {
            foreach (var entry in operand.Table)
            {
                double score = ZeroIfNaN(operand.ScoreOf(entry, Aggregate));
                if (members.FindOrAdd(entry.Key, score, out var stored) || resultType == KeyType.Set) continue;
                BinaryPrimitives.WriteDoubleLittleEndian(stored, Merge(BinaryPrimitives.ReadDoubleLittleEndian(stored), score));
            }
        }
    }

    private void Filter(MemberList members)
    {
        foreach (var entry in _operands[0].Table)
        {
            bool isKept = operation == SetOperation.Intersection ? IsInAll(entry, out double score) : IsOnlyInFirst(entry, out score);
            if (isKept) members.Add(entry.Key, score);
        }
    }

    private bool IsInAll(Entry first, out double score)
    {
        score = ZeroIfNaN(_operands[0].ScoreOf(first, Aggregate));
        foreach (var operand in _operands.AsSpan(1))
        {
            if (!operand.Table.TryFind(first.Key, out var entry)) return false;
            score = Merge(score, operand.ScoreOf(entry, Aggregate));
        }

        return true;
    }

    private bool IsOnlyInFirst(Entry first, out double score)
    {
        score = _operands[0].ScoreOf(first, Aggregate);
        foreach (var operand in _operands.AsSpan(1))
            if (operand.Table.Contains(first.Key)) return false;
        return true;
    }

    private double Merge(double score, double next) => Aggregate switch
    {
        Aggregate.Min => next < score ? next : score,
        Aggregate.Max => next > score ? next : score,
        _ => ZeroIfNaN(score + next),
    };

    private readonly record struct Operand(Collection Collection, int Position, double Weight)
    {
        public HashTable Table => Collection.Table;

        public double ScoreOf(Entry entry, Aggregate aggregate) =>
            Collection.Type == KeyType.Set || aggregate == Aggregate.Count ? Weight : Weight * SortedSet.ScoreOf(entry);
    }
}
