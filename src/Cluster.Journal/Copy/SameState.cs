using System.Collections;
using System.Reflection;
using Akka.Actor;

namespace Akka.Persistence.Replicated.Copy;

/// <summary>Compares two object graphs by their fields. Equals may go by identity or by a key, and bytes hide what was lost.</summary>
internal static class SameState
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    public static bool Holds(object first, object second)
    {
        var open = new Stack<(object?, object?)>([(first, second)]);
        var matched = new Dictionary<object, HashSet<object>>(ReferenceEqualityComparer.Instance);
        while (open.TryPop(out var pair))
        {
            var (left, right) = pair;
            if (ReferenceEquals(left, right)) continue;
            if (left is null || left.GetType() != right?.GetType()) return false;
            if (left is IActorRef or ActorPath or Address or Delegate or Uri or IConvertible || left.GetType().IsPrimitive)
            {
                if (!left.Equals(right)) return false;
                continue;
            }

            if (!matched.TryGetValue(left, out var partners)) matched[left] = partners = new(ReferenceEqualityComparer.Instance);
            if (!partners.Add(right) || (left is byte[] bytes && bytes.SequenceEqual((byte[])right))) continue;
            var (lefts, rights) = (PartsOf(left), PartsOf(right));
            if (lefts.Count != rights.Count) return false;
            foreach (var parts in lefts.Zip(rights)) open.Push(parts);
        }

        return true;
    }

    /// <summary>The fields of the framework's collections depend on their history, so their items and comparers count.</summary>
    private static List<object?> PartsOf(object value)
    {
        List<object?> parts = [];
        for (var type = value.GetType(); type is not null && type != typeof(object); type = type.BaseType)
        {
            if (value is IEnumerable items and not ValueType && (type.IsArray || type.Namespace?.Split('.')[0] == nameof(System)))
                return [.. parts, .. items, (type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"))?.GetValue(value)];
            parts.AddRange(type.GetFields(Own).Select(field => field.GetValue(value)));
        }

        return parts;
    }
}
