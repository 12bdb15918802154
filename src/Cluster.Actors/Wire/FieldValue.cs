using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.Serialization;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Wire;

/// <summary>Encodes one field type of a control message.</summary>
internal abstract class FieldValue
{
    /// <exception cref="NotSupportedException">The type is not supported, which is a bug in the message's definition.</exception>
    public static FieldValue Of(Type type)
    {
        if (type == typeof(bool) || type == typeof(string) || type == typeof(Guid)) return new PlainValue(type);
        if (type == typeof(int) || type == typeof(long) || type.IsEnum) return new NumberValue(type);
        if (type == typeof(ImmutableArray<Guid>)) return new GuidsValue();
        if (type == typeof(TopologyContent)) return new TopologyValue(RecordShape.Of(type));
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>))
            return (FieldValue)Activator.CreateInstance(typeof(ListValue<>).MakeGenericType(type.GetGenericArguments()))!;
        bool isOfEngine = type.Assembly == typeof(FieldValue).Assembly || type.Assembly == typeof(TopologyContent).Assembly;
        if (type.IsClass && type.IsSealed && isOfEngine) return new RecordValue(RecordShape.Of(type));
        throw new NotSupportedException($"a control message cannot have a field of type {type}");
    }

    public abstract object Write(object value);

    /// <exception cref="SerializationException">It is not a value of this type.</exception>
    public abstract object Read(object value);

    protected static SerializationException Unexpected(Type expected, object value) =>
        new($"expected a {expected.Name}, got a {value.GetType().Name}");

    private sealed class PlainValue(Type type) : FieldValue
    {
        public override object Write(object value) => value;

        public override object Read(object value) => value.GetType() == type ? value : throw Unexpected(type, value);
    }

    /// <summary>An enum value may be unknown to this version. The receiver decides how to handle it.</summary>
    private sealed class NumberValue(Type type) : FieldValue
    {
        private readonly Type _number = type.IsEnum ? Enum.GetUnderlyingType(type) : type;

        public override object Write(object value) => Convert.ToInt64(value, CultureInfo.InvariantCulture);

        public override object Read(object value)
        {
            if (value is not long number) throw Unexpected(type, value);
            try
            {
                var exact = Convert.ChangeType(number, _number, CultureInfo.InvariantCulture);
                return type.IsEnum ? Enum.ToObject(type, exact) : exact;
            }
            catch (OverflowException)
            {
                throw new SerializationException($"{number} is not a {type.Name}");
            }
        }
    }

    private sealed class GuidsValue : FieldValue
    {
        public override object Write(object value) => ((ImmutableArray<Guid>)value).ToArray();

        public override object Read(object value) =>
            value is Guid[] guids ? ImmutableArray.Create(guids) : throw Unexpected(typeof(Guid[]), value);
    }

    private sealed class ListValue<T> : FieldValue where T : notnull
    {
        private readonly FieldValue _element = Of(typeof(T));

        public override object Write(object value)
        {
            var list = (ImmutableArray<T>)value;
            var written = new object[list.Length];
            for (int i = 0; i < written.Length; i++) written[i] = _element.Write(list[i]);
            return written;
        }

        public override object Read(object value)
        {
            if (value is not object?[] list) throw Unexpected(typeof(T[]), value);
            var read = ImmutableArray.CreateBuilder<T>(list.Length);
            foreach (var element in list) read.Add((T)_element.Read(element ?? throw new SerializationException("an element is null")));
            return read.MoveToImmutable();
        }
    }

    /// <summary>The layout is no parameter of the record. Without it a node would route as if no shard had ever moved.</summary>
    private sealed class TopologyValue(RecordShape shape) : FieldValue
    {
        private const string LayoutName = "Layout";

        public override object Write(object value)
        {
            var fields = shape.Write(value);
            if (((TopologyContent)value).Layout is not { } layout) return fields;
            using var to = new WireWriter();
            layout.Write(to);
            return new ControlFields([.. fields.Names, LayoutName], [.. fields.Values, Convert.ToBase64String(to.Written)]);
        }

        public override object Read(object value)
        {
            if (value is not ControlFields fields) throw Unexpected(typeof(ControlFields), value);
            var content = (TopologyContent)shape.Read(fields);
            if (Array.IndexOf(fields.Names, LayoutName) is not (>= 0 and var at)) return content;
            if (fields.Values[at] is not string text) throw new SerializationException("a topology's layout is no text");
            var from = new WireReader(Convert.FromBase64String(text));
            var layout = ShardLayout.Read(ref from);
            from.End();
            return layout.Map.Shards.Length == content.ShardCount
                ? content with { Layout = layout }
                : throw new WireFormatException("a map for other shards");
        }
    }

    private sealed class RecordValue(RecordShape shape) : FieldValue
    {
        public override object Write(object value) => shape.Write(value);

        public override object Read(object value) =>
            value is ControlFields fields ? shape.Read(fields) : throw Unexpected(typeof(ControlFields), value);
    }
}
