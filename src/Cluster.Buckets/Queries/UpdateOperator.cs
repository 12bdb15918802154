using System.Globalization;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>
/// Compiles one of MongoDB's update operators for one field. Its operand is data, never an expression.
/// A result may share values with the operand, because no other step of the update reaches into it.
/// </summary>
internal sealed class UpdateOperator(string name, FieldPath path, FilterParser filters)
{
    public static readonly string[] Names =
        ["$set", "$unset", "$setOnInsert", "$inc", "$min", "$max", "$push", "$addToSet", "$pop", "$pull", "$pullAll"];

    /// <summary>From the old value to the new one. Null stands for a missing field.</summary>
    private delegate BsonValue? Change(BsonValue? old);

    public Func<BsonDocument, BsonValue?> Compile(BsonValue operand)
    {
        byte[] key = KeyBuffer.Encode(operand);
        if (name is "$setOnInsert" or "$min" or "$max") Data(operand);
        Change change = name switch
        {
            "$setOnInsert" => _ => operand,
            "$inc" => operand.IsNumeric ? old => old is null ? operand : Increase(old, operand) : throw Needs("a number"),
            "$min" => old => old is null || KeyOrder.Compare(key, KeyBuffer.Encode(old)) < 0 ? operand : old,
            "$max" => old => old is null || KeyOrder.Compare(key, KeyBuffer.Encode(old)) > 0 ? operand : old,
            "$push" => Push(Modifiers(operand, "$each", "$position", "$sort", "$slice")),
            "$addToSet" => AddToSet(Modifiers(operand, "$each")["$each"].AsBsonArray),
            "$pop" => Direction(operand) > 0 ? Keep(items => items.SkipLast(1)) : Keep(items => items.Skip(1)),
            "$pull" => Pull(operand),
            _ => PullAll(operand as BsonArray ?? throw Needs("an array")),
        };
        return document => change(path.Names.Aggregate((BsonValue?)document, Enter));
    }

    private static SortedSet<byte[]> KeysOf(BsonArray values) => new(values.Select(KeyBuffer.Encode), KeyOrder.Ascending);

    /// <summary>MongoDB gives a double 15 digits when it meets a decimal.</summary>
    private static BsonValue Beside(BsonValue number, BsonValue other) =>
        number is BsonDouble { Value: not 0 and var value } && other.IsDecimal128
            ? Decimal128.Parse(value.ToString("E14", CultureInfo.InvariantCulture))
            : number;

    private BsonValue? Enter(BsonValue? parent, string child) =>
        parent is null or BsonDocument || (parent.IsBsonArray && DocumentUpdate.PositionOf(child) is not null)
            ? DocumentUpdate.Child(parent, child)
            : throw BucketException.Invalid($"{name} cannot reach {path}: the {parent.BsonType} on that path has no place for {child}");

    private BsonValue Increase(BsonValue old, BsonValue amount)
    {
        if (!old.IsNumeric) throw Needs($"a number in the document, not {old.BsonType}");
        var sum = UpdateExpressions.Add(Beside(old, amount), Beside(amount, old), 1);
        return sum.BsonType == old.BsonType && KeyOrder.Compare(KeyBuffer.Encode(sum), KeyBuffer.Encode(old)) == 0 ? old : sum;
    }

    private Change Push(BsonDocument modifiers)
    {
        int position = Count("$position"), slice = Count("$slice");
        var order = modifiers.TryGetValue("$sort", out var sort) ? SortKey(sort) : null;
        return old =>
        {
            var items = ArrayOf(old).ToList();
            items.InsertRange(Math.Clamp(position < 0 ? items.Count + position : position, 0, items.Count), modifiers["$each"].AsBsonArray);
            if (order is not null) items = [.. items.OrderBy(order, KeyOrder.Ascending)];
            return new BsonArray(slice < 0 ? items.TakeLast(-slice) : items.Take(slice));
        };

        int Count(string modifier) =>
            ExactNumber.Whole(modifiers.GetValue(modifier, int.MaxValue)) ?? throw Needs($"a whole number in {modifier}");
    }

    private Func<BsonValue, byte[]> SortKey(BsonValue sort)
    {
        (string[] Names, int Direction)[] fields = sort is BsonDocument { ElementCount: > 0 } given
            ? [.. given.Select(field => (FieldPath.Parse(field.Name).Names, Direction(field.Value)))]
            : [([], Direction(sort))];
        if (fields.Length > OrderedField.FieldsMax) throw Needs($"at most {OrderedField.FieldsMax} fields in $sort");
        return item => [.. fields.SelectMany(field => KeyBuffer.Copy(KeyBuffer.Encode(At(item, field.Names)), field.Direction < 0))];

        static BsonValue At(BsonValue item, string[] names) =>
            names is [] ? item : names.Aggregate((BsonValue?)(item as BsonDocument), DocumentUpdate.Child) ?? BsonNull.Value;
    }

    private Change AddToSet(BsonArray values) => old =>
    {
        var present = KeysOf(ArrayOf(old));
        var absent = values.Where(value => JsonInput.WrappedForm(value) is not { } other || !present.Contains(KeyBuffer.Encode(other)));
        return new BsonArray(ArrayOf(old).Concat(absent.Where(value => present.Add(KeyBuffer.Encode(value)))));
    };

    private Change Pull(BsonValue operand)
    {
        if ((operand as BsonDocument)?.Names.FirstOrDefault() == "$not") throw Needs("another first operator than $not, such as $nin");
        if (operand.IsBsonRegularExpression || FilterParser.IsCondition(operand))
        {
            string field = path.Names[^1];
            var condition = filters.ParseField(new FieldPath(field), operand, 1);
            return Keep(items => items.Where(item => !condition.Matches(new BsonDocument(field, item))));
        }

        if (operand is not BsonDocument fields) return PullAll([operand]);
        var filter = filters.Parse(fields);
        return Keep(items => items.Where(item => item is not BsonDocument document || !filter.Matches(document)));
    }

    private Change PullAll(BsonArray values)
    {
        var unwanted = KeysOf([.. values.Select(Data), .. values.Select(JsonInput.WrappedForm).OfType<BsonValue>()]);
        return Keep(items => items.Where(item => !unwanted.Contains(KeyBuffer.Encode(item))));
    }

    private Change Keep(Func<BsonArray, IEnumerable<BsonValue>> choose) => old => old is null ? null : new BsonArray(choose(ArrayOf(old)));

    /// <summary>A single value becomes an $each.</summary>
    private BsonDocument Modifiers(BsonValue operand, params string[] known)
    {
        var modifiers = operand is BsonDocument given && given.Contains("$each") ? given : new("$each", new BsonArray { operand });
        if (modifiers.Names.Except(known).FirstOrDefault() is { } other) throw Needs($"only {string.Join(", ", known)}, not {other}");
        foreach (var value in modifiers["$each"] as BsonArray ?? throw Needs("an array in $each")) Data(value);
        return modifiers;
    }

    /// <summary>A mistyped modifier must not be stored. The exceptions are the names of references and of the serializer.</summary>
    private BsonValue Data(BsonValue value) =>
        (value as BsonDocument)?.Names.FirstOrDefault(field => field is ['$', ..] and not ("$type" or "$ref" or "$id" or "$db")) is { } odd
            ? throw Needs($"a plain value{(name is "$push" or "$addToSet" ? " or $each" : "")}, not {odd}")
            : value;

    private BsonArray ArrayOf(BsonValue? old) =>
        old is null ? [] : old as BsonArray ?? throw Needs($"an array in the document, not {old.BsonType}");

    private int Direction(BsonValue value) => ExactNumber.Whole(value) is (1 or -1) and int sign ? sign : throw Needs("1 or -1");

    private BucketException Needs(string what) => BucketException.Invalid($"{name} for {path} needs {what}");
}
