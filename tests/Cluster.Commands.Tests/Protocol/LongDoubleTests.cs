namespace Cluster.Commands.Tests;

public sealed class LongDoubleTests
{
    [Theory]
    [InlineData("0.1", "0.2", "0.3")]
    [InlineData("10.5", "0.1", "10.6")]
    [InlineData("1000", "1.8", "1001.79999999999999999")]
    [InlineData("5.0e3", "+2.0E2", "5200")]
    [InlineData(".5", "-5.", "-4.5")]
    [InlineData("1.5", "-1.5", "0")]
    [InlineData("0", "-1e-30", "0")]
    [InlineData("1", "-1e-4000", "1")]
    [InlineData("18446744073709551615", "1", "18446744073709551616")]
    [InlineData("18446744073709551616", "1", "18446744073709551616")]
    [InlineData("18446744073709551616", "3", "18446744073709551620")]
    [InlineData("-1e30", "0", "-1000000000000000000024696061952")]
    [InlineData("0.33333333333333333333333333333333333333333333", "0", "0.33333333333333333")]
    public void A_sum_has_the_digits_of_Redis(string left, string right, string sum)
    {
        var text = new ByteBuffer();
        Parse(left).Plus(Parse(right)).Format(text);
        Assert.Equal(sum, TestKeys.Text(text.Span));
    }

    [Theory]
    [InlineData("")]
    [InlineData(".")]
    [InlineData(" 1")]
    [InlineData("1 ")]
    [InlineData("1e")]
    [InlineData("1.2.3")]
    [InlineData("--1")]
    [InlineData("nan")]
    [InlineData("1.2e4932")]
    [InlineData("1e-4960")]
    [InlineData("1e99999999999999999999")]
    public void Malformed_text_and_numbers_out_of_range_are_rejected(string text) =>
        Assert.False(LongDouble.TryParse(TestKeys.Bytes(text), out _));

    [Theory]
    [InlineData("1e4932", "1e4932")]
    [InlineData("inf", "-Infinity")]
    public void An_overflow_or_infinity_is_not_finite(string left, string right) => Assert.False(Parse(left).Plus(Parse(right)).IsFinite);

    private static LongDouble Parse(string text)
    {
        Assert.True(LongDouble.TryParse(TestKeys.Bytes(text), out var value));
        return value;
    }
}
