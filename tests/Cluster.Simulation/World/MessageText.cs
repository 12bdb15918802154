using System.Reflection;

namespace Cluster.Simulation.World;

/// <summary>Formats a message for the trace, with the members that are set.</summary>
internal static class MessageText
{
    public static string Of(object? value) => value switch
    {
        null => "",
        Guid id => SimulatedWorld.NameOf(id),
        ShardInbound inbound => $"from {Of(inbound.From)} {Of(inbound.Message)}",
        ShardRequest request => $"{request.Message}",
        CommandBatch batch => $"[{batch.Count} commands, {batch.Stamp.Id}/{batch.Stamp.Sequence}, retry {batch.Attempt.MayBeAppended}]",
        Enum or Lsn or Term or bool or int or long => $"{value}",
        IShardMessage or PeerUp or PeerBroken => Members(value),
        ValueType when value.GetType().Assembly == typeof(Pull).Assembly => Members(value),
        _ => value.GetType().Name,
    };

    private static string Members(object value)
    {
        const BindingFlags Flags = BindingFlags.Public | BindingFlags.Instance;
        var type = value.GetType();
        var members = type.GetProperties(Flags).Select(member => (member.Name, Text: Of(member.GetValue(value))))
            .Concat(type.GetFields(Flags).Select(member => (member.Name, Text: Of(member.GetValue(value)))))
            .Where(member => member.Text is not ("" or "0" or "False"));
        return $"{type.Name}({string.Join(' ', members.Select(member => $"{member.Name}={member.Text}"))})";
    }
}
