using System.Text.Json;

namespace Cluster.Twins.Documents;

/// <summary>Two random versions of one class. They share four members, and differ in three.</summary>
internal sealed class ClassHistory
{
    /// <summary>The member whose values seldom repeat.</summary>
    public const string Code = "Code";

    private static readonly Type[] Types =
    [
        typeof(int), typeof(int), typeof(int?), typeof(long), typeof(double), typeof(decimal), typeof(bool), typeof(string), typeof(string),
        typeof(Guid), typeof(DateTime), typeof(TimeSpan), typeof(State), typeof(NamedState),
    ];

    private static readonly (Type Old, Type New)[] NewTypes =
    [
        (typeof(int), typeof(long)), (typeof(int), typeof(double)), (typeof(int), typeof(decimal)), (typeof(int), typeof(int?)),
        (typeof(double), typeof(decimal)), (typeof(int), typeof(State)), (typeof(NamedState), typeof(string)),
    ];

    public ClassHistory(Random random)
    {
        Member[] shared = [new(Code, typeof(string)), new("Name", typeof(string)), new("Group", typeof(int)), new("Score", typeof(int))];
        (Member? Old, Member? New)[] changed = [Change("Alpha", random), Change("Beta", random), Change("Gamma", random)];
        Old = new("Old", [.. shared, .. changed.Select(pair => pair.Old).OfType<Member>()], KeepsUnknown: random.OneIn(3));
        New = new("New", [.. shared, .. changed.Select(pair => pair.New).OfType<Member>()], KeepsUnknown: random.OneIn(3));
    }

    public ClassVersion Old { get; }

    public ClassVersion New { get; }

    /// <summary>Such as "Int32 Alpha -> Int64 Alpha".</summary>
    public string Describe(string slot) => Old.Find(slot) == New.Find(slot)
        ? $"{Old.Find(slot)}"
        : $"{Old.Find(slot)?.ToString() ?? "none"} -> {New.Find(slot)?.ToString() ?? "none"}";

    private static (Member?, Member?) Change(string slot, Random random)
    {
        var member = new Member(slot, random.Pick(Types));
        var (oldType, newType) = random.Pick(NewTypes);
        bool isConstant = member.Type.IsEnum || member.Type == typeof(int) || member.Type == typeof(bool) || member.Type == typeof(string);
        return random.Next(11) switch
        {
            < 2 => (null, member),
            < 4 => (null, isConstant ? member with { Initial = Values.Of(member, random) } : member),
            4 => (member, null),
            5 => (member, member with { Name = $"{slot}2", JsonName = random.Pick(slot, JsonNamingPolicy.CamelCase.ConvertName(slot)) }),
            < 8 => (new(slot, oldType), new(slot, newType)),
            8 => (new(slot, typeof(State)), new(slot, typeof(NamedState))),
            9 => (new(slot, typeof(NamedState)), new(slot, typeof(MoreStates))),
            _ => (new(slot, typeof(int)), new(slot, typeof(int)) { IsText = true }),
        };
    }
}
