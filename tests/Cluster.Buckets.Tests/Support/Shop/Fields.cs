using System.Collections;
using System.Reflection;

namespace Cluster.Buckets.Tests.Shop;

/// <summary>What the list that stands for a collection holds of one object: its members by name, without any serializer.</summary>
internal sealed class Fields : SortedDictionary<string, object?>
{
    public static Fields Of(object value)
    {
        var fields = new Fields();
        foreach (var member in value.GetType().GetProperties().Where(member => member.CanWrite))
            fields[member.Name] = Copy(member.GetValue(value));
        return fields;
    }

    /// <summary>Shows all ticks, the kind and the offset of a date.</summary>
    public static string Show(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        DateTime time => $"{time:O} {time.Kind}",
        DateTimeOffset time => $"{time:O}",
        IDictionary entries => $"{{{string.Join(", ", entries.Keys.Cast<string>().Select(key => $"{key}: {Show(entries[key])}"))}}}",
        IList items => $"[{string.Join(", ", items.Cast<object?>().Select(Show))}]",
        Item => Show(Of(value)),
        _ => $"{value}",
    };

    /// <summary>A member that it lacks keeps the value of its initializer or parameter.</summary>
    public object Load(Type type)
    {
        var constructor = type.GetConstructors().Single();
        object value = constructor.Invoke([.. constructor.GetParameters().Select(own => own.HasDefaultValue ? own.DefaultValue : null)]);
        foreach (var (name, stored) in this)
        {
            if (type.GetProperty(name) is PropertyInfo member)
                member.SetValue(value, stored is Fields nested ? nested.Load(member.PropertyType) : Copy(stored));
        }

        return value;
    }

    /// <summary>Takes one member, such as Address.City, from other fields.</summary>
    public void Take(string path, Fields changed)
    {
        if (path.Split('.', 2) is [var name, var rest]) ((Fields)this[name]!).Take(rest, (Fields)changed[name]!);
        else this[path] = changed[path];
    }

    /// <summary>Takes all members from other fields, and keeps those that they lack.</summary>
    public void TakeAll(Fields changed)
    {
        foreach (var (name, value) in changed)
        {
            if (value is Fields nested && this.GetValueOrDefault(name) is Fields own) own.TakeAll(nested);
            else this[name] = value;
        }
    }

    private static object? Copy(object? value) => value switch
    {
        OldAddress or NewAddress => Of(value),
        IEnumerable and not string => Activator.CreateInstance(value.GetType(), value),
        _ => value,
    };
}
