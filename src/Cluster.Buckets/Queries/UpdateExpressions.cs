using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>
/// Compiles the values of $set. Text is data, except in the operand of an operator. A result shares nothing with the document or with the
/// update.
/// </summary>
internal sealed class UpdateExpressions(DateTimeOffset now, FilterParser filters)
{
    private const long CopiedBytesMax = 2L * RawBson.SizeMax;
    private const int BytesPerValue = 8;
    private const string Literal = "$literal", Now = "$$now";

    private long _copiedBytes;

    public FilterParser Filters => filters;

    /// <summary>The size of all elements that the update has changed in this document.</summary>
    public long ChangedBytes { get; set; }

    public void BeginDocument()
    {
        _copiedBytes = 0;
        ChangedBytes = 0;
    }

    /// <summary>The same update for a node of release 0.6.0, which computes text such as "$.a" also outside an operator.</summary>
    public static BsonDocument WithQuotedText(BsonDocument update) =>
        new(update.Select(part => part.Name is "$set" && part.Value is BsonDocument fields ? new(part.Name, QuoteFields(fields, depth: 1))
            : part.Name is ['$', ..] ? part
            : new BsonElement(part.Name, Quote(part.Value, depth: 1))));

    public Func<BsonDocument, BsonValue> Compile(BsonValue value) => Compile(value, depth: 1, isOperand: false);

    private static BsonValue Quote(BsonValue value, int depth)
    {
        RawBson.CheckDepth(depth);
        return value switch
        {
            BsonString { Value: Now or ['$', '.', ..] } => new BsonDocument(Literal, value),
            BsonArray items => new BsonArray(items.Select(item => Quote(item, depth + 1))),
            BsonDocument fields when !fields.Names.Any(name => name.StartsWith('$')) => QuoteFields(fields, depth + 1),
            _ => value,
        };
    }

    private static BsonDocument QuoteFields(BsonDocument fields, int depth) =>
        new(fields.Select(field => new BsonElement(field.Name, Quote(field.Value, depth))));

    private Func<BsonDocument, BsonValue> Compile(BsonValue expression, int depth, bool isOperand)
    {
        RawBson.CheckDepth(depth);
        switch (expression)
        {
            case BsonString { Value: Now } when isOperand:
                return _ => new BsonDateTime(now.ToUnixTimeMilliseconds());
            case BsonString { Value: ['$', '.', .. var path] } when isOperand:
                string[] names = FieldPath.Parse(path).Names;
                return document => Copy(names.Aggregate((BsonValue?)document, DocumentUpdate.Child) ?? BsonNull.Value);
            case BsonArray array:
                var items = array.Select(item => Compile(item, depth + 1, isOperand)).ToList();
                return document => new BsonArray(items.Select(item => item(document)));
            case BsonDocument call when call.Names.FirstOrDefault(name => name.StartsWith('$')) is { } name:
                return call.ElementCount == 1
                    ? CompileCall(name, call[0], depth)
                    : throw BucketException.Invalid($"{name} must stand alone");
            case BsonDocument nested:
                var fields = nested.Select(field => (field.Name, Value: Compile(field.Value, depth + 1, isOperand))).ToList();
                return document => new BsonDocument(fields.Select(field => new BsonElement(field.Name, field.Value(document))));
            default:
                return _ => expression;
        }
    }

    private Func<BsonDocument, BsonValue> CompileCall(string name, BsonValue operand, int depth)
    {
        if (name == Literal) return _ => operand.DeepClone();
        if (name == Computation.Operator && new Computation(operand, filters) is var computed) return own => Copy(computed.Of(own));
        var argument = Compile(operand, depth + 1, isOperand: true);
        if (name == "$expr") return argument;
        if (name == "$isoDateTime") return document => IsoDate.Parse((argument(document) as BsonString)?.Value, name);
        Func<BsonArray, BsonValue> combine = name switch
        {
            "$plus" => values => values.Skip(1).DefaultIfEmpty(0).Aggregate(values[0], (a, b) => Add(a, b, 1)),
            "$minus" => values => values.Skip(1).DefaultIfEmpty(0).Aggregate(values[0], (a, b) => Add(a, b, -1)),
            "$concat" => Concat,
            _ => throw BucketException.Unknown(
                $"expression {name}; expected $expr, $plus, $minus, $concat, $isoDateTime or $literal"),
        };
        if (operand is not BsonArray { Count: > 0 }) throw BucketException.Invalid($"{name} needs an array of operands");
        return document => combine(argument(document).AsBsonArray);
    }

    /// <summary>A short update can refer to a large field many times, so checking only the result would be too late.</summary>
    public BsonValue Copy(BsonValue field) => (_copiedBytes += EstimateSize(field)) <= CopiedBytesMax
        ? field.DeepClone()
        : throw BucketException.Invalid("the update copies more than 32 MiB within one document");

    private static long EstimateSize(BsonValue value) => BytesPerValue + value switch
    {
        BsonDocument document => document.Sum(field => field.Name.Length + EstimateSize(field.Value)),
        BsonArray array => array.Sum(EstimateSize),
        BsonString text => text.Value.Length,
        BsonBinaryData binary => binary.Bytes.Length,
        BsonJavaScript script => script.Code.Length,
        BsonRegularExpression pattern => pattern.Pattern.Length + pattern.Options.Length,
        _ => 0,
    };

    private static BsonValue Concat(BsonArray values)
    {
        if (values.FirstOrDefault(value => !value.IsString && !value.IsBsonNull) is { } other)
            throw BucketException.Invalid($"$concat needs strings, not {other.BsonType}");
        RawBson.CheckSize(values.OfType<BsonString>().Sum(text => (long)text.Value.Length));
        return string.Concat(values.OfType<BsonString>().Select(text => text.Value));
    }

    public static BsonValue Add(BsonValue a, BsonValue b, int sign)
    {
        (a, b) = (a.IsBsonNull ? 0 : a, b.IsBsonNull ? 0 : b);
        try
        {
            checked
            {
                if (a is BsonDateTime time && b.IsNumeric) return new BsonDateTime(time.MillisecondsSinceEpoch + sign * (long)b.ToDouble());
                if (a is BsonDateTime to && b is BsonDateTime from && sign < 0)
                    return to.MillisecondsSinceEpoch - from.MillisecondsSinceEpoch;
                if (!a.IsNumeric || !b.IsNumeric) throw BucketException.Invalid($"cannot add or subtract {a.BsonType} and {b.BsonType}");
                if (a.IsDecimal128 || b.IsDecimal128) return ExactNumber.Of(a).Add(ExactNumber.Of(b), sign).ToDecimal128();
                if (a.IsDouble || b.IsDouble) return a.ToDouble() + sign * b.ToDouble();
                long sum = sign > 0 ? a.ToInt64() + b.ToInt64() : a.ToInt64() - b.ToInt64();
                return a.IsInt32 && b.IsInt32 && sum is >= int.MinValue and <= int.MaxValue ? new BsonInt32((int)sum) : new BsonInt64(sum);
            }
        }
        catch (OverflowException)
        {
            throw BucketException.Invalid($"{a} {(sign > 0 ? '+' : '-')} {b} overflows");
        }
    }
}
